/**
 * Finds Node.js and omnikv's files anew for each child process, because a node runs for months, and
 * an upgrade or a deployment may remove the ones that it was started from.
 */

import { readlinkSync, realpathSync, statSync } from 'node:fs';
import { access } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';

import { advice, UPGRADE_NODES } from '../../advice/index.ts';
import { attempt, OmnikvError } from '../../errors.ts';
import { packagePath } from '../../package-path.ts';
import { workingDirectory } from '../surroundings.ts';
import { OLDEST_NODE } from '../node/node-version.ts';
import { otherRuntime } from '../node/other-runtime.ts';
import { findNode, type FoundNode } from './find-node.ts';

export interface OwnProgram extends FoundNode {
  readonly script: string;
}

let link: string | undefined;

/** The first call must precede the next deployment, after which the link leads elsewhere. */
function packageLink(): string {
  const root = packagePath('.');
  link ??=
    findPackageLink(root, {
      script: process.argv[1] ?? root,
      workingDirectory: workingDirectory(),
      shellDirectory: process.env.PWD ?? workingDirectory(),
      inherited: process.env.OMNIKV_INTERNAL_PACKAGE,
    }) ?? root;
  return link;
}

/** The environment with which a child process can find the package for its own children. */
export function packageVariables(): Readonly<Record<string, string>> {
  return packageLink() === packagePath('.') ? {} : { OMNIKV_INTERNAL_PACKAGE: packageLink() };
}

/**
 * The directory in which a child process keeps V8's bytecode, which saves it much of its start-up.
 * The bytecode is stored in the package, so an upgrade removes it, and only a user who can change the
 * code can change it. Other users get no cache, because their files would block the owner's upgrade.
 * An installation without this directory is never written to.
 */
export function compileCacheDirectory(): string | undefined {
  const directory = packagePath('dist/cache');
  const owner = attempt(() => statSync(directory).uid);
  return owner !== undefined && owner === process.geteuid?.() ? directory : undefined;
}

/**
 * `path` is relative to omnikv's package.json. Rejects with `OMNIKV_IO` if the file or Node.js is
 * gone, and with `OMNIKV_UNSUPPORTED_PLATFORM` under Bun without a Node.js.
 */
export async function findProgram(path: string): Promise<OwnProgram> {
  const scripts = [packagePath('.'), packageLink()].map((root) => resolve(root, path));
  const node = await findNode();
  if (node === undefined) throw missingNode();
  for (const script of scripts) {
    if (
      await access(script).then(
        () => true,
        () => false,
      )
    )
      return { ...node, script };
  }
  throw removed(`omnikv is no longer installed in ${packagePath('.')}`);
}

/** Shell code that executes the program of `deferredProgram`. Its arguments may follow. */
export const EXEC_PROGRAM = `[ -x "$NODE" ] || NODE=node
[ -e "$SCRIPT" ] || SCRIPT=$LINKED_SCRIPT
exec "$NODE" "$SCRIPT"`;

/** Returns the variables for a shell that runs `EXEC_PROGRAM` after this process has died. */
export async function deferredProgram(path: string): Promise<Readonly<Record<string, string>>> {
  const { node, script } = await findProgram(path);
  return { NODE: node, SCRIPT: script, LINKED_SCRIPT: resolve(packageLink(), path) };
}

function missingNode(): OmnikvError {
  const runtime = otherRuntime();
  const lack = `the PATH has no Node.js ${OLDEST_NODE} or later`;
  if (runtime === undefined) return removed(`${process.execPath} was removed, and ${lack}`);
  const message = `omnikv's processes cannot run under ${runtime}, and ${lack}`;
  return new OmnikvError('OMNIKV_UNSUPPORTED_PLATFORM', message, {
    suggestions: [
      `Install Node.js ${OLDEST_NODE}. Your own program can still run under ${runtime}.`,
    ],
  });
}

function removed(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_IO', message, {
    suggestions: [
      advice`Restart that process from the present installation. If it is a node: ${UPGRADE_NODES}`,
    ],
  });
}

interface Start {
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
 * Finds the symbolic link through which omnikv was started, such as a deployment's `current` or
 * pnpm's `node_modules/omnikv`. Node.js resolves such links, but only the link still leads to
 * omnikv once the old release has been removed.
 *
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
