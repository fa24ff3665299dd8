/**
 * Reads the Lua scripts of the supported libraries from their installed sources: the packages in
 * test/redis-clients, and Python's redis. A library that is not installed contributes none.
 */

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';

export interface ScriptCase {
  readonly text: string;
  readonly sha1: string;
  /** One letter for each argument: `t` token, `m` ms, `s` seconds, `n` number, `b` 0 or 1. */
  readonly parameters: string;
  readonly maxKeys: number;
}

const PACKAGES = new URL('../../../redis-clients/node_modules/', import.meta.url);

/** A source file, the parameters of its scripts in their order, and how many keys they take. */
const SOURCES: readonly (readonly [string, readonly string[], number])[] = [
  ['redlock/redlock.js', ['tm', 't', 'tm'], 3],
  ['redlock5/dist/esm/index.js', ['tm', 'tm', 't'], 3],
  ['@sesamecare-oss/redlock/src/scripts.ts', ['btm', 'btm', 'bt'], 3],
  ['redis-semaphore/lib/mutex/refresh.js', ['tm'], 1],
  ['redis-semaphore/lib/mutex/release.js', ['t'], 1],
  ['rate-limit-redis/dist/index.mjs', ['m', ''], 1],
  ['rate-limit-redis4/dist/index.mjs', ['bm', ''], 1],
  ['rate-limiter-flexible/lib/RateLimiterRedis.js', ['ns'], 1],
];

const PRINT_PYTHON_SCRIPTS =
  'import json; from redis.lock import Lock as L; ' +
  'print(json.dumps([L.LUA_RELEASE_SCRIPT, L.LUA_EXTEND_SCRIPT, L.LUA_REACQUIRE_SCRIPT]))';

export function libraryScripts(): ScriptCase[] {
  const python = spawnSync('/usr/bin/python3', ['-c', PRINT_PYTHON_SCRIPTS], { encoding: 'utf8' });
  const pythonTexts = python.status === 0 ? (JSON.parse(python.stdout) as string[]) : [];
  return [
    ...SOURCES.flatMap(([file, parameters, maxKeys]) =>
      casesOf(scriptsIn(new URL(file, PACKAGES)), parameters, maxKeys),
    ),
    ...casesOf(pythonTexts, ['t', 'tmb', 'tm'], 1),
  ];
}

/** The template literals that call Redis. One library puts a shared first line into its scripts. */
function scriptsIn(file: URL): string[] {
  if (!existsSync(file)) return [];
  const literals = readFileSync(file, 'utf8')
    .split('`')
    .filter((_, at) => at % 2 === 1);
  const shared = literals.find((text) => text.includes('"SELECT"')) ?? '';
  return literals
    .filter((text) => text.includes('redis.call'))
    .map((text) => text.replaceAll('\\\n', '').replace(/\$\{\w+\}/, shared));
}

export function casesOf(
  texts: readonly string[],
  parameters: readonly string[],
  maxKeys: number,
): ScriptCase[] {
  return texts.map((text, at) => {
    const sha1 = createHash('sha1').update(text).digest('hex');
    return { text, sha1, parameters: parameters[at]!, maxKeys };
  });
}
