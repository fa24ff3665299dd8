/**
 * XAUTOCLAIM and XCLAIM on a group that has pending entries of several owners and idle times, some of
 * them deleted. The general generator rarely builds such a group.
 */

import { TIME_SLOT_MS, type Choices, type Command, type Generator } from '../choices.ts';
import { STREAMS } from './streams.ts';

const KEY = 'x';
const GROUP = [KEY, 'g'];

const consumer = (c: Choices) => c.word('ann bob cy');
/** Idle times are whole slots, and thresholds lie between them, so the clocks do not matter. */
const minIdle = (c: Choices) => String(c.prng.pick([0, 0, 0.5, 0.5, 1.5, 9]) * TIME_SLOT_MS);

/** Long lists of pending entries reach the default count, and the limit on examined entries. */
function pendingEntries(c: Choices, length: number): Command[] {
  const ids = Array.from({ length }, (_, at) => `${1 + (at >> 1)}-${at & 1}`);
  const few = () => c.some(1, 5, () => c.prng.pick(ids));
  const idle = () => ['IDLE', String(c.prng.int(1, 2) * TIME_SLOT_MS)];
  return [
    ['DEL', KEY],
    ...ids.map((id) => ['XADD', KEY, id, 'f', id]),
    ['XGROUP', 'CREATE', ...GROUP, '0'],
    ['XREADGROUP', 'GROUP', 'g', 'ann', 'COUNT', String(length - 1), 'STREAMS', KEY, '>'],
    ...c.some(1, 3, () => ['XCLAIM', ...GROUP, consumer(c), '0', ...few(), ...idle(), 'JUSTID']),
    ...c.some(0, 1, () => ['XDEL', KEY, ...few()]),
    ...c.some(0, 1, () => ['XACK', ...GROUP, ...few()]),
  ];
}

function claim(c: Choices, isLong: boolean): Command {
  const { prng } = c;
  const id = () => `${prng.int(0, 6)}${prng.pick(['', '-0', '-1'])}`;
  const head = [...GROUP, consumer(c), minIdle(c)];
  const justId = c.options(1, 'JUSTID');
  if (prng.chance(0.2)) {
    const options = c.options(2, 'FORCE', ['RETRYCOUNT', '7'], ['LASTID', id()]);
    return ['XCLAIM', ...head, ...c.some(1, 4, id), ...options, ...justId];
  }
  const count = prng.chance(0.9) ? c.word('1 1 2 3') : c.word('0 -1 576460752303423488');
  const start = prng.pick(['-', '0', id(), `(${id()}`]);
  const limit = prng.chance(isLong ? 0.4 : 0.7) ? ['COUNT', count] : [];
  return ['XAUTOCLAIM', ...head, start, ...limit, ...justId];
}

export const CLAIMS: Generator = {
  next(c) {
    const isLong = c.prng.chance(0.04);
    const length = isLong ? 125 : c.prng.pick([3, 6, 6, 10, 26]);
    const step = () => [claim(c, isLong), ['XPENDING', ...GROUP, '-', '+', '200']];
    return [
      ...pendingEntries(c, length),
      ...c.some(2, 4, step).flat(),
      ['XINFO', 'CONSUMERS', ...GROUP],
      ['XINFO', 'GROUPS', KEY],
    ];
  },
  dump: () => [],
  normalizers: STREAMS.normalizers!,
};
