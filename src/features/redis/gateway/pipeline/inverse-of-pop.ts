/** Builds the command that puts back what a blocking pop has taken. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit } from '../../engine/batch/batch.ts';
import type { UnitResult } from '../../engine/batch/results.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Arguments } from '../../engine/model/command.ts';

export interface Inverse {
  readonly key: ByteString;
  readonly elementCount: number;
  readonly args: Arguments;
}

/**
 * Runs the command in ARGV[2] for each of the further arguments, or for each pair if it is ZADD. The
 * deadline in ARGV[1] applies only to a key that this creates. A key that exists either still has its
 * deadline, or holds the writes of other clients, which have not asked for one.
 */
const PUSH_WITH_DEADLINE = `
local key, push = KEYS[1], ARGV[2]
local isNew = redis.call('exists', key) == 0
if push == 'zadd' then
  for at = 3, #ARGV, 2 do redis.call(push, key, 'nx', ARGV[at], ARGV[at + 1]) end
else
  for at = 3, #ARGV do redis.call(push, key, ARGV[at]) end
end
if isNew then redis.call('pexpireat', key, ARGV[1]) end`;

/** Whether the unit is a blocking pop whose reply has the only copy. A move keeps its element in the store. */
export function hasInverse({ commands, isTransaction }: Unit): boolean {
  const command = isTransaction ? undefined : findCommand(commands[0]![0]!);
  return command?.waitsFor !== undefined && command.isBlockingMove !== true;
}

/** Returns undefined if the pop has taken nothing. */
export function inverseOf(pop: Arguments, result: UnitResult): Inverse | undefined {
  if (result.kind !== 'reply') return undefined;
  const [key, ...taken] = stringsOf(result.reply);
  if (key === undefined) return undefined;
  const push = pushOf(pop);
  const elementCount = push === 'zadd' ? taken.length / 2 : taken.length;
  // The last element returns first, and a score moves before its member.
  taken.reverse();
  const { deadlineUnixMs } = result;
  // NX keeps the score of a member that another client has added again.
  const plain = push === 'zadd' ? [push, key, 'nx'] : [push, key];
  const head =
    deadlineUnixMs === undefined
      ? plain
      : ['eval', PUSH_WITH_DEADLINE, '1', key, String(deadlineUnixMs), push];
  return { key, elementCount, args: head.concat(taken) };
}

function pushOf(pop: Arguments): 'lpush' | 'rpush' | 'zadd' {
  const { name, waitsFor } = findCommand(pop[0]!)!;
  if (waitsFor === 'member') return 'zadd';
  // BLMPOP timeout numkeys key [key ...] (LEFT | RIGHT)
  const isLeft = name === 'blmpop' ? /^l/i.test(pop[3 + Number(pop[2])]!) : name === 'blpop';
  return isLeft ? 'lpush' : 'rpush';
}

/** The bulk strings and doubles of a pop's reply, in RESP2 or RESP3. An error has none. */
function stringsOf(reply: ByteString): ByteString[] {
  const strings: ByteString[] = [];
  for (let at = 0, end; (end = reply.indexOf('\r\n', at)) >= 0;) {
    const [type, line] = [reply[at], reply.slice(at + 1, end)];
    at = end + 2;
    if (type === ',') strings.push(line);
    else if (type === '$') {
      strings.push(reply.slice(at, at + Number(line)));
      at += Number(line) + 2;
    }
  }
  return strings;
}
