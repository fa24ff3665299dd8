/**
 * Runs commands atomically if keys are watched, or if some of the commands are updates, whose next
 * value the gateway must compute.
 *
 * It reads the keys that the updates depend on, computes the new values, and sends one transaction
 * that checks that those keys have not changed. If one has, it starts again, and throws a TRYAGAIN
 * error once the command timeout has passed.
 */

import { executeTransaction } from '../../kv/execute/execute-transaction.js';
import { Overlay } from '../../kv/execute/overlay.js';
import type { Condition } from '../../kv/model/condition.js';
import { expiryOfTtl } from '../../kv/model/expiry.js';
import type { VersionedValue } from '../../kv/model/value.js';
import { keysOf, type Check, type Statement, type Transaction } from '../../kv/operations/index.js';
import { DEFAULT_COMMAND_TIMEOUT_MS, MAX_KEYS_PER_READ } from '../../limits.js';
import type { ValueWithTtl } from '../../wire/client-messages.js';
import { bytesOf, valueOf } from '../commands/arguments.js';
import { CommandError, LimitError, replyOfError } from '../../keyspace/model/errors.js';
import { constant, writeStep, type Step, type Update } from '../commands/plan.js';
import { HAS_TTL, onlyIf, put, unless, wasSkipped } from '../commands/statements.js';
import { NULL_ARRAY, type Reply } from '../../keyspace/model/reply.js';
import type { Cluster } from './cluster.js';
import { repliesOf } from './failures.js';

type Snapshot = ReadonlyMap<string, ValueWithTtl | undefined>;

const MAX_BACKOFF_MS = 20;
/** The gateway's statements test neither versions nor locks, and its TTLs are relative. */
const NO_ENTRY = { index: 0, nowMs: 0, isHeld: () => false };

/** Replies with the array of all replies, or with the null array if a check in `watched` fails. */
export async function runAtomically(
  cluster: Cluster,
  parts: readonly (Step | Update)[],
  watched: readonly Check[],
): Promise<Reply> {
  const { clock, scheduler } = cluster.ports;
  const deadlineAtMs = clock.nowMs() + DEFAULT_COMMAND_TIMEOUT_MS;
  const { keys, inputs } = dependenciesOf(parts);
  for (let attempt = 0; clock.nowMs() < deadlineAtMs; attempt++) {
    const snapshot = await readSnapshot(cluster, keys);
    const step = combine(resolveUpdates(parts, inputs, snapshot));
    const guards = ttlGuardsOf(inputs, snapshot, step.statements.length);
    const checks = [...watched, ...keys.map((key) => unchanged(key, snapshot.get(key)))];
    const reply = await cluster.send(transactionOf([...guards, ...step.statements], checks));
    if (reply.kind === 'checkFailed' && reply.at < watched.length) return NULL_ARRAY;
    const replies = repliesOf(reply);
    if (replies !== undefined && (guards.length === 0 || !wasSkipped(replies, guards.length))) {
      return step.reply(replies, guards.length);
    }
    if (attempt === 0) continue;
    const delayMs = cluster.random() * Math.min(attempt, MAX_BACKOFF_MS);
    await new Promise<void>((resolve) => scheduler.after(delayMs, resolve));
  }
  throw new CommandError(
    'TRYAGAIN other clients kept changing the key, and omnikv did not run the command',
  );
}

/** One step that runs the given ones in order, and replies with the array of their replies. */
export function combine(steps: readonly Step[]): Step {
  return {
    kind: 'step',
    statements: steps.flatMap(({ statements }) => statements),
    isRead: steps.every(({ isRead }) => isRead),
    inParts: undefined,
    reply: (replies, from) => {
      let at = from;
      return steps.map((step) => {
        const reply = step.reply(replies, at);
        at += step.statements.length;
        return reply;
      });
    },
  };
}

/** A check that the key still is as it was found. */
export function unchanged(key: string, found: VersionedValue | undefined): Check {
  const condition: Condition =
    found === undefined ? { kind: 'absent' } : { kind: 'version', version: found.version };
  return { kind: 'key', key, condition };
}

/** Finds the earlier steps that can influence an update, and all keys that must be read for them. */
function dependenciesOf(parts: readonly (Step | Update)[]): { keys: string[]; inputs: Set<Step> } {
  const keys = new Set<string>();
  const inputs = new Set<Step>();
  for (const part of parts.toReversed()) {
    if (part.kind === 'update') keys.add(part.key);
    else if (!part.isRead) {
      const ownKeys = keysOf(transactionOf(part.statements));
      if (!ownKeys.some((key) => keys.has(key))) continue;
      inputs.add(part);
      for (const key of ownKeys) keys.add(key);
    }
  }
  return { keys: [...keys], inputs };
}

async function readSnapshot(cluster: Cluster, keys: readonly string[]): Promise<Snapshot> {
  if (keys.length === 0) return new Map();
  if (keys.length > MAX_KEYS_PER_READ)
    throw new LimitError(`a transaction in omnikv names at most ${MAX_KEYS_PER_READ} keys`);
  const { found } = await cluster.send({
    kind: 'getMany',
    keys,
    consistency: 'linearizable',
    omitsValues: false,
  });
  return new Map(keys.map((key, at) => [key, found[at]]));
}

/**
 * Turns each update into a put, or into a fixed reply if it fails or changes nothing. The store's
 * own executor shows what earlier steps will do.
 */
function resolveUpdates(
  parts: readonly (Step | Update)[],
  inputs: ReadonlySet<Step>,
  snapshot: Snapshot,
): Step[] {
  const state = new Overlay({
    get: (key) => snapshot.get(key),
    expiryOf: (key) => expiryOfTtl(snapshot.get(key)?.ttlMs),
  });
  return parts.map((part) => {
    const step = part.kind === 'step' ? part : stepOf(part, state.get(part.key));
    if (part.kind === 'update' || inputs.has(part)) {
      repliesOf(executeTransaction(state, transactionOf(step.statements), NO_ENTRY));
    }
    return step;
  });
}

function stepOf(update: Update, current: VersionedValue | undefined): Step {
  try {
    const { value, reply } = update.apply(current && bytesOf(current.value));
    return value === undefined
      ? constant(reply)
      : writeStep([put(update.key, valueOf(value), 'keep')], () => reply);
  } catch (error) {
    if (error instanceof LimitError) throw error;
    return constant(replyOfError(error));
  }
}

/**
 * A version does not cover the TTL, but whether a key has one can decide what an earlier step does
 * to its value. These guards skip the whole transaction if that has changed since the read.
 */
function ttlGuardsOf(
  inputs: ReadonlySet<Step>,
  snapshot: Snapshot,
  statementCount: number,
): Statement[] {
  const testsTtl = [...inputs].some(({ statements }) =>
    statements.some((each) => each.kind === 'guard' && each.test.kind === 'expiresWithin'),
  );
  if (!testsTtl) return [];
  return [...snapshot].map(([key, found], at) =>
    (found?.ttlMs === undefined ? unless : onlyIf)(
      key,
      HAS_TTL,
      snapshot.size - at - 1 + statementCount,
    ),
  );
}

function transactionOf(
  statements: readonly Statement[],
  checks: readonly Check[] = [],
): Transaction {
  return { kind: 'transaction', checks, statements, onError: 'continue' };
}
