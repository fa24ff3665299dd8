/** A Lua 5.1 interpreter that counts its work, and gives a script nothing but what its host adds. */

export { pcall, textOf } from './library/base.js';
export { type Members, readOnlyTableOf } from './library/define.js';
export { call } from './runtime/calls.js';
export { type Undo, withJournal } from './runtime/journal.js';
export { type Meter, withMeter } from './runtime/meter.js';
export { formatNumber, toInteger, toNumber, toText } from './runtime/numbers.js';
export { retainedBytes } from './runtime/retained.js';
export { Addresses, type RunState } from './runtime/run-state.js';
export { type LuaError, NATIVE_SITE, raise } from './runtime/stack.js';
export { beforeZero, detached } from './runtime/strings.js';
export {
  type Field,
  fieldOf,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  type Result,
  type Value,
} from './runtime/values.js';
export { callAmong, compile, type Outcome, Sandbox, strictTableOf } from './sandbox.js';
