/**
 * Invariant 53: transactions and functions are atomic, and take effect as their replies say.
 *
 * Each transfer publishes a receipt between its two writes, so the log lists the transfers in order.
 * After every entry, the stored balances must be the sum of the transfers that have receipts.
 */

import type { MarkCounter } from '../../simulator/base/marks.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import { describeCall, type Call, type Connection } from '../process/connection.ts';
import { isNullReply } from '../process/resp.ts';
import type { DecidedLog } from './decided-log.ts';
import { outcomeOf } from './replies.ts';

export const ACCOUNTS = ['account1', 'account2', 'account3'];
export const RECEIPTS = 'receipts';

export interface Transfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  /** The EXEC, DISCARD or FCALL. */
  readonly call: Call;
  /** Whether the client discards the transaction, or makes it fail. */
  readonly isVoid: boolean;
}

/** The balances after a transfer, which entry `index` holds. */
interface State {
  readonly index: number;
  readonly transfer: Transfer | undefined;
  readonly balances: string;
}

export class TransferCheck {
  readonly marks: MarkCounter;
  readonly transfers = new Map<string, Transfer>();
  /** The reads of all balances. */
  readonly reads: Call[] = [];

  constructor(marks: MarkCounter) {
    this.marks = marks;
  }

  check(log: DecidedLog): void {
    const states = this.#replay(log);
    const done = new Set<Transfer>();
    const latest = new Map<Connection, Call>();
    for (const { transfer } of states) {
      if (transfer === undefined) continue;
      const { call } = transfer;
      if (done.has(transfer)) fail(`${describeCall(call)} took effect twice`);
      if (precedes(call, latest.get(call.connection))) fail(`${describeCall(call)} was overtaken`);
      done.add(transfer);
      latest.set(call.connection, call);
      this.marks.hit(call.args[0] === 'FCALL' ? 'function called' : 'transfer committed');
    }
    for (const transfer of this.transfers.values()) {
      const { call, isVoid } = transfer;
      if ((isVoid ? 'rejected' : outcomeOf(call)) === (done.has(transfer) ? 'rejected' : 'done'))
        fail(`${describeCall(call)} got ${JSON.stringify(call.reply)}, which contradicts the log`);
      if (isNullReply(call.reply)) this.marks.hit('transfer aborted by a watched key');
    }
    for (const read of this.reads) checkRead(read, states);
  }

  #replay({ entries }: DecidedLog): State[] {
    const sums = new Map(ACCOUNTS.map((account) => [account, 0]));
    const balancesOf = (values: ReadonlyMap<string, number>): string =>
      ACCOUNTS.map((account) => values.get(account)).join();
    const states: State[] = [{ index: -1, transfer: undefined, balances: balancesOf(sums) }];
    for (const { index, published, counters } of entries) {
      for (const { channel, message } of published) {
        if (channel !== RECEIPTS) continue;
        const transfer = this.transfers.get(message) ?? fail(`no client sent ${message}`);
        const { from, to, amount } = transfer;
        sums.set(from, sums.get(from)! - amount).set(to, sums.get(to)! + amount);
        states.push({ index, transfer, balances: balancesOf(sums) });
      }
      const [stored, expected] = [balancesOf(counters), balancesOf(sums)];
      if (stored !== expected)
        fail(`entry ${index} leaves the balances ${stored}, not ${expected}`);
    }
    return states;
  }
}

/** A read sees what was applied when it arrived, and exactly the earlier transfers of its connection. */
function checkRead(read: Call, states: readonly State[]): void {
  if (!Array.isArray(read.reply)) return;
  const balances = read.reply.map(Number).join();
  const from = states.findLastIndex(
    ({ index, transfer }) => index < read.floorIdx || precedes(transfer?.call, read),
  );
  const to = states.findIndex(({ transfer }) => precedes(read, transfer?.call));
  if (states.slice(from, to < 0 ? undefined : to).some((each) => each.balances === balances))
    return;
  fail(`${describeCall(read)} saw ${balances}, which were not the balances at that time`);
}

/** Whether both commands were sent on one connection, in this order. */
function precedes(first: Call | undefined, second: Call | undefined): boolean {
  if (first === undefined || first.connection !== second?.connection) return false;
  const { calls } = first.connection;
  return calls.indexOf(first) < calls.indexOf(second);
}

function fail(message: string): never {
  throw new InvariantViolation(53, message);
}
