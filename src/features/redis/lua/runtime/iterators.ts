/** The iterators of `pairs` and `ipairs`, which compiled loops recognize. */

import { intArgument, tableArgument } from './arguments.ts';
import { raise } from './stack.ts';
import { LuaFunction, NO_VALUES } from './values.ts';

export const NEXT = new LuaFunction((args) => {
  const table = tableArgument(args, 0);
  const key = args[1];
  const previous = key === undefined ? -1 : table.positionOf(key);
  if (key !== undefined && previous < 0) raise("invalid key to 'next'");
  const position = table.nextPosition(previous + 1);
  return position < 0 ? undefined : [table.keyAt(position), table.valueAt(position)];
});

export const NEXT_ELEMENT = new LuaFunction((args) => {
  const index = intArgument(args, 1) + 1;
  const value = tableArgument(args, 0).get(index);
  return value === undefined ? NO_VALUES : [index, value];
});
