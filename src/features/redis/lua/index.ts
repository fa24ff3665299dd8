/** A Lua 5.1 interpreter that counts its work, and gives a script nothing but what its host adds. */

export { pcall, textOf } from './library/base.ts';
export { type Members, readOnlyTableOf } from './library/define.ts';
export { call } from './runtime/calls.ts';
export { type Undo, withJournal } from './runtime/journal.ts';
export { type Meter, withMeter } from './runtime/meter.ts';
export { formatNumber, toInteger, toNumber, toText } from './runtime/numbers.ts';
export { retainedBytes } from './runtime/retained.ts';
export { Addresses, type RunState } from './runtime/run-state.ts';
export { type LuaError, NATIVE_SITE, raise } from './runtime/stack.ts';
export { beforeZero, detached } from './runtime/strings.ts';
export {
  type Field,
  fieldOf,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  type Result,
  type Value,
} from './runtime/values.ts';
export { callAmong, compile, type Outcome, Sandbox, strictTableOf } from './sandbox.ts';
