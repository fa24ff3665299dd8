/** The commands that set and report TTLs. */

import type { Statement } from '../../kv/operations/index.js';
import type { Arguments } from '../model/connection.js';
import {
  integerOf,
  keyOf,
  MILLISECONDS,
  SECONDS,
  ttlOf,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  type TimeFormat,
} from './arguments.js';
import { asCString, CommandError } from '../../keyspace/model/errors.js';
import {
  readCommand,
  readStep,
  writeCommand,
  writeStep,
  type DataCommand,
  type Step,
} from './plan.js';
import { countAt, HAS_TTL, onlyIf, probeTtl, setTtl, ttlAt, unless } from './statements.js';

const CONDITIONS = ['nx', 'xx', 'gt', 'lt'];

export const EXPIRY_COMMANDS: readonly DataCommand[] = [
  expireCommand('expire', SECONDS),
  expireCommand('pexpire', MILLISECONDS),
  expireCommand('expireat', UNIX_SECONDS),
  expireCommand('pexpireat', UNIX_MILLISECONDS),
  writeCommand('persist', 2, persist),
  ttlCommand('ttl', SECONDS),
  ttlCommand('pttl', MILLISECONDS),
  ttlCommand('expiretime', UNIX_SECONDS),
  ttlCommand('pexpiretime', UNIX_MILLISECONDS),
];

function expireCommand(name: string, format: TimeFormat): DataCommand {
  return writeCommand(name, -3, (args) => {
    const conditions = conditionsOf(args);
    const ttlMs = ttlOf(integerOf(args[2]!), format, name);
    const key = keyOf(args[1]!);
    const statements = [setTtl(key, ttlMs)];
    for (const condition of conditions) {
      statements.unshift(guardOf(condition, key, ttlMs, statements.length));
    }
    return writeStep(statements, (replies, at) => countAt(replies, at + conditions.size));
  });
}

/** For GT and LT, a permanent key has an infinite TTL. */
function guardOf(condition: string, key: string, ttlMs: number, count: number): Statement {
  if (condition === 'nx') return unless(key, HAS_TTL, count);
  if (condition === 'xx') return onlyIf(key, HAS_TTL, count);
  if (condition === 'lt') return unless(key, { kind: 'expiresWithin', ms: ttlMs }, count);
  return onlyIf(key, { kind: 'expiresWithin', ms: Math.max(0, ttlMs - 1) }, count);
}

function conditionsOf(args: Arguments): ReadonlySet<string> {
  const conditions = new Set<string>();
  for (const option of args.slice(3)) {
    const condition = option.toLowerCase();
    if (!CONDITIONS.includes(condition)) {
      throw new CommandError(`ERR Unsupported option ${asCString(option, Infinity)}`);
    }
    conditions.add(condition);
  }
  if (conditions.has('nx') && conditions.size > 1) {
    throw new CommandError('ERR NX and XX, GT or LT options at the same time are not compatible');
  }
  if (conditions.has('gt') && conditions.has('lt')) {
    throw new CommandError('ERR GT and LT options at the same time are not compatible');
  }
  return conditions;
}

function persist(args: Arguments): Step {
  const key = keyOf(args[1]!);
  const statements = [onlyIf(key, HAS_TTL), setTtl(key, undefined)];
  return writeStep(statements, (replies, at) => countAt(replies, at + 1));
}

function ttlCommand(name: string, { unitMs, isAbsolute }: TimeFormat): DataCommand {
  return readCommand(name, 2, (args) =>
    readStep([probeTtl(keyOf(args[1]!))], (replies, at) => {
      const ttlMs = ttlAt(replies, at);
      if (ttlMs < 0) return ttlMs;
      return Math.round((ttlMs + (isAbsolute ? Date.now() : 0)) / Number(unitMs));
    }),
  );
}
