/** Releases of one ledger, whose rules, fields, commands and saved forms differ. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';

import type { SeededRandom } from '../../../../src/lab/testing/index.ts';
import { defineMachine, type ApplyContext } from '../../../../src/index.ts';

export interface Ledger {
  balance: number;
  /** The number of commands that have succeeded. */
  count: number;
  /** The sum of everything that has left the balance. */
  spent: number;
  recent: { readonly number: number; readonly id: string; readonly note?: string }[];
  fees?: number;
}

export interface Payment {
  readonly type: 'pay' | 'refund' | 'bounce';
  readonly amount: number;
  /** The size of a note, which makes the effect large. */
  readonly noteBytes?: number;
}

export const OPENING_BALANCE = 1_000_000;
const RECENT_COUNT = 4;

export class Bounced extends Error {
  readonly code = 'BOUNCED';
}

function book(ledger: Ledger, { type, amount, noteBytes }: Payment, { index }: ApplyContext) {
  ledger.balance -= amount;
  if (type === 'bounce') throw new Bounced(`payment ${index} has bounced`);
  ledger.spent += amount;
  const note = noteBytes === undefined ? {} : { note: 'n'.repeat(noteBytes) };
  ledger.recent.push({ number: ++ledger.count, id: randomUUID(), ...note });
  if (ledger.recent.length > RECENT_COUNT) ledger.recent.shift();
  return { number: ledger.count, balance: ledger.balance };
}

export const first = defineMachine({
  name: 'ledger/1',
  errors: [Bounced],
  initial: (): Ledger => ({ balance: OPENING_BALANCE, count: 0, spent: 0, recent: [] }),
  apply(ledger, payment: Payment, context) {
    if (payment.type === 'refund') throw new Error('this release has no refunds');
    return book(ledger, payment, context);
  },
});

/** Adds a field, a fee and a type of command. */
export const withFees = defineMachine({
  ...first,
  initial: (): Ledger => ({ ...first.initial(), fees: 0 }),
  apply(ledger, payment: Payment, context) {
    const amount = payment.type === 'refund' ? -payment.amount : payment.amount + 5;
    if (payment.type === 'pay') ledger.fees! += 5;
    return book(ledger, { ...payment, amount }, context);
  },
});

/** Like `first`, but its `save` knows only its own fields. */
export const savingFirst = defineMachine({
  ...first,
  save: ({ balance, count, spent, recent }) => ({ balance, count, spent, recent }),
  restore: (saved): Ledger => ({ ...saved }),
});

export const savingFees = defineMachine({
  ...withFees,
  save: (ledger) => ({ ...ledger }),
  restore: (saved): Ledger => ({ ...saved }),
});

export function randomPayment(random: SeededRandom): Payment {
  const type = random.pick(['pay', 'pay', 'pay', 'refund', 'bounce'] as const);
  return { type, amount: random.int(1, 100), ...(random.chance(0.004) && { noteBytes: 300_000 }) };
}

/** A lost, repeated or half-applied effect breaks one of these sums or the numbering. */
export function checkLedger({ balance, spent, count, recent }: Ledger): void {
  assert.equal(balance + spent, OPENING_BALANCE);
  const length = Math.min(count, RECENT_COUNT);
  const numbers = Array.from({ length }, (_, at) => count - length + at + 1);
  assert.deepEqual(
    recent.map(({ number }) => number),
    numbers,
  );
}
