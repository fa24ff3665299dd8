/**
 * Finds the symbolic link through which omnikv was started, such as a deployment's `current` or
 * pnpm's `node_modules/omnikv`. Node.js resolves such links, but only the link still leads to
 * omnikv once the old release has been removed.
 */

import { readlinkSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

import { attempt } from '../../errors.ts';

export interface Start {
  /** `process.argv[1]`, which is omnikv's launcher or the user's program. */
  readonly script: string;
  readonly workingDirectory: string;
  /** `$PWD`, the working directory with its links unresolved. */
  readonly shellDirectory: string;
  /** The link of the parent process. */
  readonly inherited?: string | undefined;
}

const PLACES = ['.', 'node_modules/omnikv', 'lib/node_modules/omnikv'];

/**
 * Returns another path that leads to `root` now. No other copy of omnikv is trusted later, because
 * child processes get passwords and the authority's key.
 */
export function findPackageLink(root: string, start: Start): string | undefined {
  const { script, workingDirectory, shellDirectory, inherited = root } = start;
  const typed = resolve(shellDirectory, relative(workingDirectory, script));
  const target = resolve(dirname(script), attempt(() => readlinkSync(script)) ?? script);
  const directories = new Set([typed, script, target, shellDirectory].flatMap(pathsDownTo));
  const paths = [...directories].flatMap((each) => PLACES.map((place) => join(each, place)));
  return [inherited, ...paths].find(
    (path) => path !== root && attempt(() => realpathSync.native(path)) === root,
  );
}

/** The shortest comes first, because a longer path is more likely to contain a version. */
function pathsDownTo(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [path] : [...pathsDownTo(parent), path];
}
