/** The commands on parts of a string. */

import type { Arguments } from '../model/connection.js';
import { checkValueSize, integerOf, keyOf } from './arguments.js';
import { CommandError } from '../../keyspace/model/errors.js';
import {
  readCommand,
  readStep,
  writeCommand,
  type DataCommand,
  type Step,
  type Update,
} from './plan.js';
import { read, valueAt } from './statements.js';

/** Redis's own limit on a string, which has another error than omnikv's. */
const MAX_REDIS_STRING_BYTES = 512 * 1_024 * 1_024;

export const SUBSTRING_COMMANDS: readonly DataCommand[] = [
  readCommand('strlen', 2, (args) =>
    readStep([read(keyOf(args[1]!))], (replies, at) => valueAt(replies, at)?.length ?? 0),
  ),
  readCommand('getrange', 4, getRange),
  readCommand('substr', 4, getRange),
  writeCommand('append', 3, append),
  writeCommand('setrange', 4, setRange),
];

function getRange(args: Arguments): Step {
  const start = integerOf(args[2]!);
  const end = integerOf(args[3]!);
  return readStep([read(keyOf(args[1]!))], (replies, at) => {
    const value = valueAt(replies, at) ?? '';
    if (start < 0n && end < start) return '';
    const position = (index: bigint) =>
      Math.max(0, Number(index) + (index < 0n ? value.length : 0));
    return value.slice(position(start), position(end) + 1);
  });
}

function append(args: Arguments): Update {
  return {
    kind: 'update',
    key: keyOf(args[1]!),
    apply: (current = '') => {
      const value = current + args[2]!;
      checkValueSize(value.length);
      return { value, reply: value.length };
    },
  };
}

function setRange(args: Arguments): Update {
  const offset = Number(integerOf(args[2]!));
  if (offset < 0) throw new CommandError('ERR offset is out of range');
  const part = args[3]!;
  const end = offset + part.length;
  return {
    kind: 'update',
    key: keyOf(args[1]!),
    apply: (current = '') => {
      if (part === '') return { value: undefined, reply: current.length };
      if (end > MAX_REDIS_STRING_BYTES) {
        throw new CommandError('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
      }
      checkValueSize(end);
      const value = current.slice(0, offset).padEnd(offset, '\0') + part + current.slice(end);
      return { value, reply: value.length };
    },
  };
}
