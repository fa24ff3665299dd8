/** Machines that several tests share. */

import { defineMachine } from '../../../src/core/index.js';
import type { SeededRandom } from '../../../src/core/entry-points/testing/index.js';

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
