/** The commands that count. A missing key counts as 0, and a key keeps its TTL. */

import { MIN_I64 } from '../../kv/model/signed.js';
import type { Arguments } from '../model/connection.js';
import { integerOf, keyOf } from './arguments.js';
import { CommandError } from '../../keyspace/model/errors.js';
import {
  addLongDoubles,
  formatLongDouble,
  parseLongDouble,
} from '../../keyspace/model/long-double.js';
import { writeCommand, writeStep, type DataCommand, type Step, type Update } from './plan.js';
import { add, sumAt } from './statements.js';

export const COUNTER_COMMANDS: readonly DataCommand[] = [
  writeCommand('incr', 2, (args) => count(args, 1n)),
  writeCommand('decr', 2, (args) => count(args, -1n)),
  writeCommand('incrby', 3, (args) => count(args, integerOf(args[2]!))),
  writeCommand('decrby', 3, (args) => {
    const by = integerOf(args[2]!);
    if (by === MIN_I64) throw new CommandError('ERR decrement would overflow');
    return count(args, -by);
  }),
  writeCommand('incrbyfloat', 3, incrementByFloat),
];

function count(args: Arguments, by: bigint): Step {
  return writeStep([add(keyOf(args[1]!), by)], sumAt);
}

function incrementByFloat(args: Arguments): Update {
  const by = parseLongDouble(args[2]!);
  return {
    kind: 'update',
    key: keyOf(args[1]!),
    apply: (current = '0') => {
      const old = parseLongDouble(current);
      if (old === undefined || by === undefined)
        throw new CommandError('ERR value is not a valid float');
      const sum = addLongDoubles(old, by);
      if (sum === 'infinite') throw new CommandError('ERR increment would produce NaN or Infinity');
      const value = formatLongDouble(sum);
      return { value, reply: value };
    },
  };
}
