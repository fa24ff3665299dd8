import { LuaFunction, LuaTable, type Native, type Value } from '../runtime/values.ts';

/** The members of a library, by name. */
export type Members = Readonly<Record<string, Native | Value>>;

export function tableOf(members: Members): LuaTable {
  const table = new LuaTable();
  for (const [name, member] of Object.entries(members)) {
    table.set(name, typeof member === 'function' ? new LuaFunction(member) : member);
  }
  return table;
}

/** Creates a table that scripts can share, because none of them can change it. */
export function readOnlyTableOf(members: Members): LuaTable {
  const table = tableOf(members);
  table.isReadOnly = true;
  return table;
}
