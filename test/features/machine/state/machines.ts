/** Machines that several tests share. */

import { randomUUID } from 'node:crypto';

import { defineMachine } from '../../../../src/index.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import type { SeededRandom } from '../../../../src/lab/testing/index.ts';

export interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: bigint;
}

const ACCOUNTS = ['ann', 'bob', 'cy'];
export const TOTAL = 300n;

/** The bank debits before it checks, so a rejected transfer depends on the rollback. */
export const bank = defineMachine({
  name: 'bank/1',
  initial: () => new Map(ACCOUNTS.map((name) => [name, TOTAL / 3n])),
  apply(accounts, { from, to, amount }: Transfer, context) {
    const left = accounts.get(from)! - amount;
    accounts.set(from, left);
    if (left < 0n) throw new Error(`${from} lacks ${-left}`);
    accounts.set(to, accounts.get(to)! + amount);
    return { left, ...context };
  },
});

export function randomTransfer(random: SeededRandom): Transfer {
  return {
    from: random.pick(ACCOUNTS),
    to: random.pick(ACCOUNTS),
    amount: BigInt(random.int(1, 150)),
  };
}

export interface Notes {
  readonly items: unknown[];
  count: number;
}

export type NotesCommand =
  | { readonly add: unknown; readonly padding?: string }
  | { readonly fail: 'throw' | 'promise' | 'result' | 'largeResult' | 'state' };

/** Appends to a list and returns the list itself. `fail` misbehaves after changing the state. */
export const notes = defineMachine({
  name: 'notes/1',
  initial: (): Notes => ({ items: [], count: 0 }),
  apply(state, command: NotesCommand): unknown {
    state.count += 1;
    if ('add' in command) {
      state.items.push(command.add);
      return state.items.length > 10 || command.padding !== undefined ? state.count : state.items;
    }
    switch (command.fail) {
      case 'throw':
        throw new Error('half done');
      case 'promise':
        return Promise.resolve().then(() => {
          state.count += 100;
          throw new Error('later');
        });
      case 'result':
        return { callback: () => undefined };
      case 'largeResult':
        return 'é'.repeat(600_000);
      case 'state':
        return state.items.push(new URL('file:///'));
    }
  },
});

class Book {
  readonly orders;
  nextId;

  constructor(orders = new Map<number, number>(), nextId = 1) {
    this.orders = orders;
    this.nextId = nextId;
  }
}

/** If the book is forgetful, a restore begins again with the id 1. */
export function forgetfulBook(isForgetful: boolean): AnyMachine {
  return defineMachine({
    name: 'book/1',
    initial: () => new Book(),
    apply(book, { order }: { readonly order: number }) {
      book.orders.set(book.nextId, order);
      return book.nextId++;
    },
    save: ({ orders, nextId }) => ({ orders, nextId: isForgetful ? undefined : nextId }),
    restore: ({ orders, nextId }) => new Book(orders, nextId),
  });
}

const PENDING = Object.freeze({ status: 'pending' });

/** Counts its commands, and adds `extra()` to each saved state. */
function stamped(extra: (count: number) => unknown): AnyMachine {
  return defineMachine({
    name: 'stamped/1',
    initial: () => ({ count: 0 }),
    apply: (state) => ++state.count,
    save: ({ count }) => ({ count, extra: extra(count) }),
    restore: ({ count }) => ({ count }),
  });
}

/** These machines take numbers. They are correct, although their encoded states differ between nodes. */
export const CORRECT_MACHINES: Readonly<Record<string, AnyMachine>> = {
  'saves the time': stamped(() => new Date()),
  'saves the year, but not in its initial state': stamped((count) =>
    count === 0 ? undefined : new Date().getFullYear(),
  ),
  'saves a random id': stamped(() => randomUUID()),
  'stores and returns a constant in several places': defineMachine({
    name: 'constant/1',
    initial: (): object[] => [],
    apply: (jobs) => jobs.slice(Math.max(0, jobs.push(PENDING) - 3)),
  }),
  'restores its keys in another order': defineMachine({
    name: 'order/1',
    initial: () => new Map<string, number>(),
    apply: (counts, by: number) => Object.fromEntries(counts.set(`k${(by * 7) % 5}`, by)),
    save: (counts) => counts,
    restore: (counts) => new Map([...counts].reverse()),
  }),
  'keeps a cache that it does not save': defineMachine({
    name: 'cache/1',
    initial: () => ({ items: [] as number[], sum: undefined as number | undefined }),
    apply(state, item: number) {
      state.sum ??= state.items.reduce((sum, each) => sum + each, 0);
      state.items.push(item);
      return (state.sum += item);
    },
    save: ({ items }) => items,
    restore: (items) => ({ items, sum: undefined }),
  }),
};
