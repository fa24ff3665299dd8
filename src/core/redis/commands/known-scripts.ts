/**
 * Native versions of the Lua scripts that lock and rate-limit libraries send. Each is one atomic
 * step. A script is identified by `fingerprintOf` in scripts.ts; the gateway logs the fingerprint of
 * a script that it does not know.
 */

import type { GuardTest } from '../../kv/operations/guard.js';
import type { Statement } from '../../kv/operations/index.js';
import type { ByteString } from '../../codec/byte-string.js';
import { integerOf, MILLISECONDS, positiveTtlOf, SECONDS, ttlOf, valueOf } from './arguments.js';
import { CommandError, LimitError } from '../../keyspace/model/errors.js';
import { constant, readStep, writeStep, type Step } from './plan.js';
import {
  add,
  countAt,
  EXISTS,
  HAS_TTL,
  onlyIf,
  probeTtl,
  put,
  read,
  remove,
  setTtl,
  sumAt,
  ttlAt,
  unless,
  valueAt,
  wasSkipped,
} from './statements.js';

/** The parameters are the script's KEYS and ARGV. */
export type Script = (keys: readonly string[], argv: readonly ByteString[]) => Step;

export const KNOWN_SCRIPTS: ReadonlyMap<string, Script> = new Map<string, Script>([
  // redlock 4 and 5
  ['52aa6c5f60b72f8e035038450411ce3b', acquireAll],
  ['06b1de63e19cac7922984985d82afc54', extendAll],
  ['9fb77eee8cbeed2c8dc29fd02e6114f3', releaseEach],
  // @sesamecare-oss/redlock
  ['5add580dbc0faf21173494ae3a9f19f3', afterSelect(acquireAll)],
  ['e0cfabd6d3870e38eb0250c585804606', afterSelect(extendAll)],
  ['1fe05e323bd0e50db9b5440e4cad2217', afterSelect(releaseEach)],
  // The mutex of redis-semaphore
  ['228d2f5d3110b74c8c8438546faf0675', renew],
  ['f9a9b291e97cafc2ed1127da07467f13', release],
  // The Lock of Python's redis. Newer versions ignore a TTL that is not positive.
  ['2f4b1d53c86fcb700d8f5868cc6012dc', release],
  ['e59536615786b666717cccb6824cc0be', renew],
  [
    'b44a359c56ad15193f26bc394dbae1a4',
    (keys, argv) => renew(keys, argv, { needsPositiveTtl: true }),
  ],
  ['cf29f0ddd0fe504776052bda946a7c1f', extend],
  [
    '6fe808bc4b9a94e26fbad46f1603084b',
    (keys, argv) => extend(keys, argv, { needsPositiveTtl: true }),
  ],
  // rate-limit-redis 4 and 6
  [
    'b72e3ac9b5cddf709eb428dc5170520c',
    (keys, argv) => countHit(keys, required(argv, 1), { restarts: argv[0] === '1' }),
  ],
  [
    'ca72fb88dfd59ac24ae66f19f8748869',
    (keys, argv) => countHit(keys, required(argv, 0), { restarts: false }),
  ],
  ['b631981470474d760b01998f0e9e9dc5', readHits],
  // rate-limiter-flexible
  ['321aa5d79baea38bd5672193adf6b7d9', consumePoints],
]);

/** Sets all keys to the token, if none exists. */
function acquireAll(keys: readonly string[], argv: readonly ByteString[]): Step {
  return setAll(keys, argv, (key, count) => unless(key, EXISTS, count));
}

/** Gives all keys a new TTL, if all hold the token. */
function extendAll(keys: readonly string[], argv: readonly ByteString[]): Step {
  const test = holdsToken(argv);
  return setAll(keys, argv, (key, count) => onlyIf(key, test, count));
}

function setAll(
  keys: readonly string[],
  argv: readonly ByteString[],
  guardOf: (key: string, count: number) => Statement,
): Step {
  if (keys.length === 0) return constant(0);
  const token = valueOf(required(argv, 0));
  const ttlMs = positiveTtlOf(required(argv, 1), MILLISECONDS, 'set');
  const statements = [
    ...keys.map((key, i) => guardOf(key, 2 * keys.length - i - 1)),
    ...keys.map((key) => put(key, token, ttlMs)),
  ];
  return writeStep(statements, (replies, at) => countAt(replies, at + keys.length) * keys.length);
}

/** Deletes and counts the keys that hold the token. */
function releaseEach(keys: readonly string[], argv: readonly ByteString[]): Step {
  if (keys.length === 0) return constant(0);
  const test = holdsToken(argv);
  return writeStep(
    keys.flatMap((key) => [onlyIf(key, test), remove(key)]),
    (replies, at) => keys.reduce((sum, _, i) => sum + countAt(replies, at + 2 * i + 1), 0),
  );
}

function release(keys: readonly string[], argv: readonly ByteString[]): Step {
  return releaseEach([required(keys, 0)], argv);
}

/** The first argument selects a database. The script ignores that only database 0 exists. */
function afterSelect(script: Script): Script {
  return (keys, argv) => script(keys, argv.slice(1));
}

/** Replaces the TTL, if the key holds the token. */
function renew(
  keys: readonly string[],
  argv: readonly ByteString[],
  options = { needsPositiveTtl: false },
): Step {
  const key = required(keys, 0);
  return writeStep([onlyIf(key, holdsToken(argv)), newTtl(key, argv, options)], (replies, at) =>
    Number(!wasSkipped(replies, at + 1)),
  );
}

/** Adds to the TTL or replaces it, if the key holds the token and has a TTL. */
function extend(
  keys: readonly string[],
  argv: readonly ByteString[],
  options = { needsPositiveTtl: false },
): Step {
  const key = required(keys, 0);
  const change = argv[2] === '0' ? longerTtl(key, argv) : newTtl(key, argv, options);
  return writeStep(
    [onlyIf(key, holdsToken(argv), 2), onlyIf(key, HAS_TTL), change],
    (replies, at) => Number(!wasSkipped(replies, at + 2)),
  );
}

function newTtl(
  key: string,
  argv: readonly ByteString[],
  { needsPositiveTtl }: { needsPositiveTtl: boolean },
): Statement {
  const ttlMs = ttlOf(integerOf(required(argv, 1)), MILLISECONDS, 'pexpire');
  return ttlMs === 0 && needsPositiveTtl ? probeTtl(key) : setTtl(key, ttlMs);
}

function longerTtl(key: string, argv: readonly ByteString[]): Statement {
  const time = integerOf(required(argv, 1));
  if (time < 0n) throw new LimitError('omnikv cannot extend a lock by a negative time');
  return { kind: 'prolong', key, byMs: ttlOf(time, MILLISECONDS, 'pexpire') };
}

/** Counts one hit, and starts a new window at 1 if the key has no TTL. */
function countHit(
  keys: readonly string[],
  window: ByteString,
  { restarts }: { restarts: boolean },
): Step {
  const key = required(keys, 0);
  const windowMs = positiveTtlOf(window, MILLISECONDS, 'set');
  const statements = [unless(key, HAS_TTL), put(key, valueOf('0'), windowMs)];
  if (restarts) statements.push(add(key, 1n, 1), setTtl(key, windowMs));
  else statements.push(add(key, 1n));
  return writeStep(statements, (replies, at) => {
    const hits = sumAt(replies, at + 2);
    if (typeof hits !== 'bigint') return hits;
    const ttlMs = ttlAt(replies, at);
    return [hits, restarts || ttlMs < 0 ? windowMs : ttlMs];
  });
}

function readHits(keys: readonly string[]): Step {
  const key = required(keys, 0);
  return readStep([read(key), probeTtl(key)], (replies, at) => [
    valueAt(replies, at),
    ttlAt(replies, at + 1),
  ]);
}

/** Adds points, and starts a window if the key has no TTL. */
function consumePoints(keys: readonly string[], argv: readonly ByteString[]): Step {
  const key = required(keys, 0);
  const windowMs = positiveTtlOf(required(argv, 1), SECONDS, 'set');
  const statements = [
    add(key, integerOf(required(argv, 0)), 2),
    unless(key, HAS_TTL),
    setTtl(key, windowMs),
  ];
  return writeStep(statements, (replies, at) => {
    const points = sumAt(replies, at);
    if (typeof points !== 'bigint') return points;
    const ttlMs = ttlAt(replies, at + 1);
    return [points, ttlMs < 0 ? windowMs : ttlMs];
  });
}

function holdsToken(argv: readonly ByteString[]): GuardTest {
  return { kind: 'sameBytes', value: valueOf(required(argv, 0)) };
}

function required(list: readonly string[], at: number): string {
  const item = list[at];
  if (item === undefined) throw new CommandError('ERR the script needs more keys or arguments');
  return item;
}
