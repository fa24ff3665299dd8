/** LCS finds the longest common subsequence of two strings. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  readCommand,
  TWO_KEYS,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { isString } from '../../../../../core/store/kv/redis/model/values.ts';
import { bytesIn } from '../common/costs.ts';

const CELLS_PER_WORK = 2;
const MAX_CELLS = 2 ** 29;

/** Adjacent bytes of the subsequence that are adjacent in both strings too. */
interface Run {
  readonly inA: number;
  readonly inB: number;
  readonly length: number;
}

export const LCS_COMMAND: Command = readCommand('lcs', -3, lcs, { keys: TWO_KEYS });

/** LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN] */
function lcs(args: ArgumentCursor, context: Context): Reply {
  const first = context.db.get(args.next()) ?? '';
  const second = context.db.get(args.next()) ?? '';
  if (!isString(first) || !isString(second)) {
    throw new CommandError('ERR The specified keys must contain string values');
  }
  const flags = new Set<string>();
  let minLength = 0;
  while (args.hasNext()) {
    const option = args.option();
    if (option === 'idx' || option === 'len' || option === 'withmatchlen') flags.add(option);
    else if (option === 'minmatchlen') minLength = args.integer();
    else throw syntaxError();
  }
  if (flags.has('idx') && flags.has('len')) {
    throw new CommandError('ERR If you want both the length and indexes, please just use IDX.');
  }
  const [a, b] = [bytesIn(context, first), bytesIn(context, second)];
  const runs = commonRuns(context, a, b);
  const total = runs.reduce((sum, run) => sum + run.length, 0);
  if (flags.has('len')) return total;
  if (!flags.has('idx')) {
    return runs.reduce((tail, { inA, length }) => a.slice(inA, inA + length) + tail, '');
  }
  const matches = runs
    .filter((run) => run.length >= minLength)
    .map(({ inA, inB, length }) => [
      [inA, inA + length - 1],
      [inB, inB + length - 1],
      ...(flags.has('withmatchlen') ? [length] : []),
    ]);
  return { kind: 'map', items: ['matches', matches, 'len', total] };
}

/** Returns the last run first. Among equally long subsequences it chooses the same one as Redis. */
function commonRuns(meter: Meter, a: ByteString, b: ByteString): Run[] {
  const lengths = prefixTable(meter, a, b);
  const width = b.length + 1;
  const runs: Run[] = [];
  meter.charge(a.length + b.length);
  for (let inA = a.length - 1, inB = b.length - 1; inA >= 0 && inB >= 0;) {
    if (a[inA] === b[inB]) {
      const run = runs.at(-1);
      if (run?.inA === inA + 1 && run.inB === inB + 1) {
        runs[runs.length - 1] = { inA, inB, length: run.length + 1 };
      } else runs.push({ inA, inB, length: 1 });
      inA -= 1;
      inB -= 1;
    } else if (lengths[inA * width + inB + 1]! > lengths[(inA + 1) * width + inB]!) inA -= 1;
    else inB -= 1;
  }
  return runs;
}

/**
 * Row i and column j hold the result's length for the first i bytes of `a` and j bytes of `b`. A
 * length fits 16 bits, because the table has fewer than 2^32 cells.
 */
function prefixTable(meter: Meter, a: ByteString, b: ByteString): Uint16Array {
  const width = b.length + 1;
  const cellCount = (a.length + 1) * width;
  meter.charge(Math.ceil(cellCount / CELLS_PER_WORK));
  meter.allocate(cellCount * Uint16Array.BYTES_PER_ELEMENT);
  if (cellCount > MAX_CELLS) throw new CommandError('ERR String too long for LCS');
  const lengths = new Uint16Array(cellCount);
  for (let inA = 0; inA < a.length; inA++) {
    const byte = a.charCodeAt(inA);
    for (let inB = 0, cell = (inA + 1) * width + 1; inB < b.length; inB++, cell++) {
      lengths[cell] =
        byte === b.charCodeAt(inB)
          ? lengths[cell - width - 1]! + 1
          : Math.max(lengths[cell - width]!, lengths[cell - 1]!);
    }
  }
  return lengths;
}
