/** Warns about a secret file or directory that git would commit. */

import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';

import type { Output } from '../terminal/output.js';

/** `git check-ignore` exits with 0 for an ignored file, and with 128 outside a working tree. */
const NOT_IGNORED = 1;
const TIMEOUT_MS = 5_000;

/** Says nothing if git is not installed. `content` names what the file holds. A directory, which need not exist yet, ends with a slash. */
export async function warnIfGitWouldAdd(
  output: Output,
  file: string,
  content: string,
): Promise<void> {
  const { execa } = await import('execa');
  // Git is asked about a file inside a directory, because an empty line with CRLF matches a final slash.
  const path = resolve(file, file.endsWith('/') ? 'object' : '');
  let parent = dirname(path);
  while (!existsSync(parent)) parent = dirname(parent);
  const name = `./${relative(parent, path)}`;
  // A repository can name a program as its file monitor, which git would run.
  const args = ['-c', 'core.fsmonitor=', 'check-ignore', '--quiet', '--', name];
  const { exitCode } = await execa('git', args, {
    cwd: parent,
    reject: false,
    stdio: 'ignore',
    timeout: TIMEOUT_MS,
  });
  if (exitCode !== NOT_IGNORED) return;
  output.warn(
    `git does not ignore ${file}, so a commit could publish ${content}: ` +
      'move it out of the repository, or list it in .gitignore',
  );
}
