/**
 * Finds a Node.js for child processes. `process.execPath` is not enough: under Bun it names Bun,
 * and it has its links resolved, so it names a directory that the next upgrade of Node.js removes.
 */

import { stat } from 'node:fs/promises';
import { delimiter, isAbsolute, join } from 'node:path';

import { isSupportedNode } from '../node/node-version.ts';
import { otherRuntime } from '../node/other-runtime.ts';
import { execFile } from '../node/without-execa.ts';

const PROBE_TIMEOUT_MS = 30_000;
/** `bun --bun` puts a `node` on the PATH that is Bun itself. */
const PROBE =
  'process.versions.bun || process.versions.deno || console.log(process.version, process.execPath)';

export interface FoundNode {
  readonly node: string;
  /** Decides the V8 flags, because Node.js exits on one that it does not know. */
  readonly version: string;
}

let known: FoundNode | undefined =
  otherRuntime() === undefined
    ? { node: process.execPath, version: process.versions.node }
    : undefined;
let knownStamp: string | undefined;

/** Prefers the Node.js that runs this process. Resolves to undefined if there is none. */
export async function findNode(): Promise<FoundNode | undefined> {
  const last = known;
  const stamp = last && (await stampOf(last.node));
  knownStamp ??= stamp;
  if (stamp !== undefined && stamp === knownStamp) return last;
  const onPath = (process.env.PATH ?? '').split(delimiter).map((place) => join(place, 'node'));
  const found = await firstNodeOf([process.execPath, process.argv0, ...onPath]);
  [known, knownStamp] = [found, found && (await stampOf(found.node))];
  return found;
}

/** Skips relative paths, which would run whatever the working directory holds. */
export async function firstNodeOf(candidates: readonly string[]): Promise<FoundNode | undefined> {
  for (const candidate of new Set(candidates)) {
    if (!isAbsolute(candidate) || (await stampOf(candidate)) === undefined) continue;
    const found = await probe(candidate).catch(() => undefined);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Asks a program for the Node.js binary behind it. The shim of a version manager cannot be used
 * itself, because it needs variables that a child lacks, and may give the child another process id.
 */
function probe(program: string): Promise<FoundNode | undefined> {
  const variables = Object.entries(process.env).filter(([name]) => !/^(?:NODE|OMNIKV)_/.test(name));
  const options = { env: Object.fromEntries(variables), timeout: PROBE_TIMEOUT_MS };
  return new Promise((resolve) => {
    execFile(program, ['-e', PROBE], { ...options, killSignal: 'SIGKILL' }, (_error, stdout) => {
      const [, version = '0', node = ''] = /^v(\S+) (\/.*)$/m.exec(stdout) ?? [];
      resolve(isSupportedNode(version) ? { node, version } : undefined);
    });
  });
}

/** Changes when an upgrade replaces the file in place. Undefined if the file is missing. */
function stampOf(path: string): Promise<string | undefined> {
  return stat(path).then(
    ({ ino, mtimeMs }) => `${ino} ${mtimeMs}`,
    () => undefined,
  );
}
