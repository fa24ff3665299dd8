/**
 * Lists a cluster's files in the `.gitignore` of its directory. An application may have a `config/` or
 * a `data/` of its own there, so the patterns name omnikv's files, and not those directories.
 */

import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { packagePath } from '../../../base/package-path.js';
import type { ClusterLayout } from '../../../io/config/cluster-layout.js';

/** The patterns are added once, so that the user can edit them below their heading. */
export function hideFromGit(layout: ClusterLayout): void {
  withIgnoreFile(layout, (path, text, patterns) => {
    if (text.includes(patterns.slice(0, patterns.indexOf('\n')))) return;
    appendFileSync(path, text === '' ? patterns : `\n${patterns}`, { mode: 0o600 });
  });
}

/** Removes the file, unless the user has written any of it. */
export function removeGitIgnore(layout: ClusterLayout): void {
  withIgnoreFile(layout, (path, text, patterns) => {
    if (text === patterns) rmSync(path);
  });
}

function withIgnoreFile(
  { directory }: ClusterLayout,
  action: (path: string, text: string, patterns: string) => void,
): void {
  const path = join(directory, '.gitignore');
  const patterns = readFileSync(packagePath('templates/gitignore'), 'utf8');
  try {
    action(path, existsSync(path) ? readFileSync(path, 'utf8') : '', patterns);
  } catch {
    // The cluster does not need the file, so a read-only one must not prevent a restore.
  }
}
