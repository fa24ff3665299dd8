import type { HistoryOperation, HistoryStatement } from './history.ts';

/** Splits an operation into single-key statements. */
export function statementsOf(operation: HistoryOperation): readonly HistoryStatement[] {
  if (operation.kind === 'transaction') return operation.statements;
  if (operation.kind === 'getMany') return operation.keys.map((key) => ({ kind: 'get', key }));
  return [operation];
}

export function addTo<Key, Item>(groups: Map<Key, Item[]>, key: Key, item: Item): void {
  const group = groups.get(key);
  if (group === undefined) groups.set(key, [item]);
  else group.push(item);
}
