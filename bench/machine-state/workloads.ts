/** Machines with a state of 10,000 rows. Each command is a number, which selects a row. */

import type { Machine } from 'omnikv';

export interface Workload {
  readonly name: string;
  readonly nodeCount: number;
  readonly callers: number;
  /** The commands of one slice of the measurement. */
  readonly commandCount: number;
  readonly machine: Machine<object, number, unknown>;
}

interface Row {
  id: number;
  owner: string;
  balance: number;
  isOpen: boolean;
  note: string;
}

const ROW_COUNT = 10_000;

function rows(): Row[] {
  return Array.from({ length: ROW_COUNT }, (_, id) => {
    const note = `the account number ${id}`;
    return { id, owner: `owner-${id}`, balance: id, isOpen: true, note };
  });
}

const idOf = (command: number): number => (command * 7_919) % ROW_COUNT;
const byId = (list: Row[]): Map<number, Row> => new Map(list.map((row) => [row.id, row]));

class Bank {
  readonly #accounts: Map<number, Row>;

  constructor(list: Row[]) {
    this.#accounts = byId(list);
  }

  deposit(id: number): number {
    return (this.#accounts.get(id)!.balance += 1);
  }

  list(): Row[] {
    return [...this.#accounts.values()].map((row) => ({ ...row }));
  }
}

const inMap: Machine<{ accounts: Map<number, Row> }, number, number> = {
  name: 'map/1',
  initial: () => ({ accounts: byId(rows()) }),
  apply: (state, command) => (state.accounts.get(idOf(command))!.balance += 1),
};

const inClass: Machine<Bank, number, number, Row[]> = {
  name: 'class/1',
  initial: () => new Bank(rows()),
  apply: (bank, command) => bank.deposit(idOf(command)),
  save: (bank) => bank.list(),
  restore: (saved) => new Bank(saved),
};

function scan(name: string, run: (list: Row[], id: number) => unknown): Workload {
  const machine: Machine<{ rows: Row[] }, number, unknown> = {
    name: 'array/1',
    initial: () => ({ rows: rows() }),
    apply: (state, command) => run(state.rows, idOf(command)),
  };
  return { name, nodeCount: 1, callers: 64, commandCount: 128, machine };
}

export const WORKLOADS: readonly Workload[] = [
  { name: 'map', nodeCount: 3, callers: 64, commandCount: 6_400, machine: inMap },
  scan('find', (list, id) => (list.find((row) => row.id === id)!.balance += 1)),
  scan('filter', (list, id) => list.filter((row) => row.balance > id).length),
  scan('sort', (list, id) => {
    list[id]!.balance += 3;
    return list.sort((a, b) => a.balance - b.balance)[0]!.id;
  }),
  { name: 'save', nodeCount: 3, callers: 64, commandCount: 1_280, machine: inClass },
  { name: 'save-alone', nodeCount: 3, callers: 1, commandCount: 40, machine: inClass },
];
