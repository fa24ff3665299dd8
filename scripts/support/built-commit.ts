/** Builds of earlier commits, cached by commit, because a commit never changes. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

/** The commit of the oldest release whose programs and running clusters this build supports. */
export const SUPPORTED_COMMIT = '2967d478';
/** The feature level of that release's new clusters. Only a higher one ends the way back to it. */
export const SUPPORTED_LEVEL = 9;
/** The commit of 0.10.0, the last release whose protocol version this build rejects. */
export const REJECTED_COMMIT = '9e744f66';

const ROOT = resolve(import.meta.dirname, '../..');
const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'omnikv-builds');

/** The full hash of `revision`, or undefined if this clone lacks it. */
export function resolveCommit(revision: string): string | undefined {
  const args = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`];
  try {
    return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch {
    return undefined;
  }
}

/** Like `resolveCommit`, but throws if this clone lacks the revision. */
export function commitOf(revision: string): string {
  const commit = resolveCommit(revision);
  if (commit === undefined) throw new Error(`${revision} is not a commit of this repository`);
  return commit;
}

/**
 * The directory of an installed and built checkout of `commit`, which callers must not modify.
 * The directory is renamed into place when it is complete, so an interrupted build is never used.
 */
export function builtCommit(commit: string): string {
  const path = join(CACHE, commit);
  if (existsSync(path)) return path;
  mkdirSync(CACHE, { recursive: true });
  const building = mkdtempSync(`${path}.building-`);
  try {
    const archive = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: Infinity });
    execFileSync('tar', ['-x'], { cwd: building, input: archive });
    // The package's `prepare` script builds it.
    execFileSync('npm', ['ci', '--no-audit', '--no-fund', '--prefer-offline'], {
      cwd: building,
      // The tests and benchmarks hide this variable, but a company's registry may need it.
      env: { NODE_EXTRA_CA_CERTS: process.env.NPM_EXTRA_CA_CERTS, ...process.env },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    renameSync(building, path);
  } catch (error) {
    // Another process may have finished the same build first.
    if (!existsSync(path)) throw error;
  } finally {
    rmSync(building, { recursive: true, force: true });
  }
  return path;
}
