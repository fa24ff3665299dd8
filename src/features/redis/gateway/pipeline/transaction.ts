/** The state of one connection's MULTI and WATCH, from the first WATCH until EXEC or DISCARD. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit, Watch } from '../../engine/batch/batch.ts';
import type { Arguments } from '../../engine/model/command.ts';
import type { Caller } from '../model/connection.ts';
import {
  ARGUMENT_OVERHEAD_BYTES,
  describeTooLarge,
  type MemoryLimits,
} from '../model/memory-limits.ts';
import { copyOf, transactionUnit } from '../model/units.ts';
import type { Command } from './command-table.ts';

export interface Queued<C> {
  readonly command: Command<C>;
  readonly args: Arguments;
}

/** A queued command or a watched key occupies as much memory as this many further arguments. */
const ARGUMENTS_PER_ITEM = 3;

export class Transaction<C> {
  /** Undefined before MULTI. */
  queued: Queued<C>[] | undefined;
  /** A command was rejected instead of queued, so EXEC must fail. */
  hasFailed = false;
  /**
   * The WATCH commands that have failed, or have no result yet. EXEC must not run after a failure,
   * because the client may have ignored the error.
   */
  unsettledWatchCount = 0;
  /** The queued commands and the watched keys were dropped, so EXEC must fail. */
  isAbandoned = false;
  /** The memory of the queued commands and the watched keys. */
  heldBytes = 0;
  readonly watches = new Map<string, Watch>();
  #argumentCount = 0;
  #argumentBytes = 0;
  readonly #limits: MemoryLimits;

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
  }

  /** Returns an error if the command is beyond the limits. */
  enqueue(command: Command<C>, args: Arguments): ByteString | undefined {
    if (this.hasFailed) return undefined;
    const error = this.#reserve(args, 1);
    if (error === undefined) this.queued!.push({ command, args });
    return error;
  }

  /** Makes the EXEC of an open MULTI fail. */
  fail(): void {
    if (this.queued === undefined) return;
    this.hasFailed = true;
    this.#release();
  }

  abandon(): void {
    this.fail();
    this.#release();
    this.isAbandoned = true;
  }

  get isWatching(): boolean {
    return this.watches.size + this.unsettledWatchCount > 0;
  }

  /**
   * Returns the unit that looks up the keys which are not watched yet, or undefined if there are none,
   * or an error. The unit's result goes to `settleWatch`.
   */
  beginWatch(names: readonly ByteString[], caller: Caller): Unit | ByteString | undefined {
    const keys = [...new Set(names)].filter((key) => !this.watches.has(`${caller.db} ${key}`));
    if (keys.length === 0) return undefined;
    this.unsettledWatchCount++;
    const commands = keys.map((key) => ['exists', key]);
    return (
      this.#reserve(keys, keys.length) ?? { ...transactionUnit(commands, caller), isUnlisted: true }
    );
  }

  /** Records which keys existed. Every change after the lookup is in an entry from `sinceIdx` on. */
  settleWatch({ commands, db }: Unit, replies: readonly ByteString[], sinceIdx: number): void {
    this.unsettledWatchCount--;
    if (this.hasFailed || this.isAbandoned) return;
    commands.forEach(([, name], at) => {
      const key = copyOf(name!);
      const watch = { db, key, sinceIdx, existed: replies[at] !== ':0\r\n' };
      this.watches.getOrInsert(`${db} ${key}`, watch);
    });
  }

  #reserve(args: Arguments, itemCount: number): ByteString | undefined {
    const limits = this.#limits;
    const extraCount = ARGUMENTS_PER_ITEM * itemCount;
    const count = this.#argumentCount + args.length + extraCount;
    const sizeBytes = args.reduce((sum, { length }) => sum + length, this.#argumentBytes);
    if (sizeBytes > limits.commandBytes) {
      return `ERR ${describeTooLarge(limits, 'bytes', 'a transaction with its watched keys')}`;
    }
    if (count > limits.argumentCount) {
      const what = `a transaction, where each command or watched key adds ${ARGUMENTS_PER_ITEM}`;
      return `ERR ${describeTooLarge(limits, 'arguments', what)}`;
    }
    this.#argumentCount = count;
    this.#argumentBytes = sizeBytes;
    this.heldBytes = sizeBytes + count * ARGUMENT_OVERHEAD_BYTES;
    return undefined;
  }

  #release(): void {
    this.queued &&= [];
    this.watches.clear();
    this.heldBytes = this.#argumentCount = this.#argumentBytes = 0;
  }
}
