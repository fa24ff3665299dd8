/** The state of one connection's MULTI and WATCH, from the first WATCH until EXEC or DISCARD. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { Watch } from '../../../logic/redis-commands/batch/batch.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { CommandError } from '../../../logic/redis-commands/model/errors.js';
import type { Connection } from '../model/connection.js';
import {
  ARGUMENT_OVERHEAD_BYTES,
  describeTooLarge,
  type MemoryLimits,
} from '../model/memory-limits.js';
import { copyOf, transactionUnit } from '../model/units.js';
import type { Batcher } from '../requests/batcher.js';
import type { Command } from './command-table.js';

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
  /** A WATCH has failed. EXEC must then not run, because the client may have ignored the error. */
  isWatchBroken = false;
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

  /** Records the index and the existence of each key that is not watched yet. */
  async watch(names: readonly ByteString[], caller: Connection, batcher: Batcher): Promise<void> {
    const { db } = caller;
    const wasBroken = this.isWatchBroken;
    this.isWatchBroken = true;
    const keys = [...new Set(names)].filter((key) => !this.watches.has(`${db} ${key}`));
    if (keys.length > 0) {
      const error = this.#reserve(keys, keys.length);
      if (error !== undefined) throw new CommandError(error);
      const commands = keys.map((key) => ['exists', key]);
      const unit = { ...transactionUnit(commands, caller), isUnlisted: true };
      const { result, sinceIdx } = await batcher.readFor(unit, caller);
      if (result.kind === 'discarded') throw new CommandError(result.error);
      if (result.kind !== 'transaction' || this.isAbandoned) return;
      keys.map(copyOf).forEach((key, at) => {
        const existed = result.replies[at] !== ':0\r\n';
        this.watches.set(`${db} ${key}`, { db, key, sinceIdx, existed });
      });
    }
    this.isWatchBroken = wasBroken;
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
