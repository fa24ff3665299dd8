/**
 * Finds a Node.js for child processes. `process.execPath` is not enough: under Bun it is no Node.js,
 * and it has its links resolved, so it names a directory that the next upgrade of Node.js removes.
 */

import { access, constants } from 'node:fs/promises';
import { delimiter, isAbsolute, join } from 'node:path';

import { otherRuntime } from '../system.js';
import { execFile } from './without-execa.js';

/** As in `engines` of package.json. */
export const OLDEST_NODE = '20.19';

const PROBE_TIMEOUT_MS = 30_000;
/** `bun --bun` puts a `node` on the PATH that is Bun itself. */
const PROBE =
  'process.versions.bun || process.versions.deno || console.log(process.version, process.execPath)';

let known = otherRuntime() === undefined ? process.execPath : undefined;

/** Prefers the Node.js that runs this process. Resolves to undefined if there is none. */
export async function findNode(): Promise<string | undefined> {
  if (known !== undefined && (await isExecutable(known))) return known;
  const onPath = (process.env.PATH ?? '').split(delimiter).map((place) => join(place, 'node'));
  const found = await firstNodeOf([process.execPath, process.argv0, ...onPath]);
  known = found;
  return found;
}

/** Skips relative paths, which would run whatever the working directory holds. */
export async function firstNodeOf(candidates: readonly string[]): Promise<string | undefined> {
  for (const candidate of new Set(candidates)) {
    if (!isAbsolute(candidate) || !(await isExecutable(candidate))) continue;
    const binary = await probe(candidate);
    if (binary !== undefined) return binary;
  }
  return undefined;
}

/**
 * Asks a program for the Node.js binary behind it. The shim of a version manager cannot be used
 * itself, because it needs variables that a child lacks, and may give the child another process id.
 */
function probe(program: string): Promise<string | undefined> {
  const variables = Object.entries(process.env).filter(([name]) => !/^(?:NODE|OMNIKV)_/.test(name));
  const options = { env: Object.fromEntries(variables), timeout: PROBE_TIMEOUT_MS };
  return new Promise((resolve) => {
    execFile(program, ['-e', PROBE], { ...options, killSignal: 'SIGKILL' }, (_error, stdout) => {
      const [, version = '0', binary] = /^v(\S+) (\/.*)$/m.exec(stdout) ?? [];
      resolve(rankOf(version) >= rankOf(OLDEST_NODE) ? binary : undefined);
    });
  });
}

function rankOf(version: string): number {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major * 1_000 + minor;
}

function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
