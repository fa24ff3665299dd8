/** The HyperLogLog commands. A counter is a string with the bytes that Redis would store. */

import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  ALL_KEYS,
  readCommand,
  writeCommand,
  type Command,
  type Context,
} from '../../model/command.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { Counter } from './counter.ts';
import { cachedCountOf, checkHeader, EMPTY_COUNTER, isDense } from './format.ts';
import { estimateOfCounter } from './recent-counts.ts';
import { estimateOf, histogramOf, observationOf, PASS_WORK, REGISTER_COUNT } from './registers.ts';

const HASH_WORK = 10;
const MAX_COUNT = 2n ** 63n - 1n;

export const HYPERLOGLOG_COMMANDS: readonly Command[] = [
  writeCommand('pfadd', -2, add, { hints: ['fast', 'denyoom', 'RW insert'] }),
  readCommand('pfcount', -2, count, { keys: ALL_KEYS, hints: ['RW access'] }),
  writeCommand('pfmerge', -2, merge, {
    keys: ALL_KEYS,
    hints: ['denyoom', 'RW access insert', 'RO access'],
  }),
];

/** PFADD key [element ...] */
function add(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const counter = new Counter(context, key);
  let hasChanged = counter.stored === undefined;
  while (args.hasNext()) {
    const element = args.next();
    context.charge(HASH_WORK + (element.length >>> 2));
    const { index, rank } = observationOf(element);
    if (counter.raise(index, rank)) hasChanged = true;
  }
  if (!hasChanged) return 0;
  counter.save();
  context.notify('string', 'pfadd', key);
  return 1;
}

/**
 * PFCOUNT key [key ...]
 *
 * Redis writes the count of a single key into the counter's header. This command uses such a count but
 * writes none, so that it needs neither a log entry nor the rights of a writer.
 */
function count(args: ArgumentCursor, context: Context): Reply {
  context.charge(PASS_WORK);
  if (args.left > 1) {
    const registers = new Uint8Array(REGISTER_COUNT);
    while (args.hasNext()) new Counter(context, args.next()).mergeInto(registers);
    return countReply(estimateOf(histogramOf(registers)));
  }
  const key = args.next();
  const stored = context.db.string(key) ?? EMPTY_COUNTER;
  checkHeader(stored);
  const cached = cachedCountOf(stored);
  if (cached !== undefined) return cached;
  // The charge must not depend on what this node happens to remember.
  context.charge(isDense(stored) ? PASS_WORK : stored.length);
  return countReply(estimateOfCounter(key, stored));
}

function countReply(estimate: number): Reply {
  if (Number.isSafeInteger(estimate)) return estimate;
  return estimate > MAX_COUNT ? MAX_COUNT : BigInt(estimate);
}

/** PFMERGE destkey [sourcekey ...] */
function merge(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const target = new Counter(context, key);
  const registers = new Uint8Array(REGISTER_COUNT);
  target.mergeInto(registers);
  const before = registers.slice();
  while (args.hasNext()) {
    const source = new Counter(context, args.next());
    source.mergeInto(registers);
    if (source.isDense) target.convertToDense();
  }
  context.charge(PASS_WORK);
  for (let index = 0; index < REGISTER_COUNT; index++) {
    if (registers[index]! > before[index]!) target.raise(index, registers[index]!);
  }
  target.save();
  context.notify('string', 'pfadd', key);
  return OK;
}
