/** The state of one connection's MULTI and WATCH, from the first WATCH until EXEC or DISCARD. */

import type { ByteString } from '../../codec/byte-string.js';
import { unitBytes, type Watch } from '../../keyspace/batch/batch.js';
import type { Arguments } from '../../keyspace/model/command.js';
import { CommandError } from '../../keyspace/model/errors.js';
import { MAX_REDIS_ARGUMENTS, MAX_REDIS_COMMAND_BYTES } from '../../limits.js';
import type { Caller } from '../model/connection.js';
import { copyOf, MAX_UNIT_BYTES, memoryOf, transactionUnit } from '../model/units.js';
import type { Batcher } from '../requests/batcher.js';
import type { Command } from './command-table.js';

export interface Queued<C> {
  readonly command: Command<C>;
  readonly args: Arguments;
}

export const TOO_LARGE =
  `omnikv allows at most ${MAX_REDIS_ARGUMENTS} arguments and ${MAX_REDIS_COMMAND_BYTES} bytes ` +
  'in one transaction, with its watched keys; split it into several';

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

  /** Returns false if the command is beyond the limits. */
  enqueue(command: Command<C>, args: Arguments): boolean {
    if (this.hasFailed) return true;
    if (!this.#reserve(args)) return false;
    this.queued!.push({ command, args });
    return true;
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
  async watch(names: readonly ByteString[], caller: Caller, batcher: Batcher): Promise<void> {
    const { db } = caller;
    const wasBroken = this.isWatchBroken;
    this.isWatchBroken = true;
    const keys = [...new Set(names)].filter((key) => !this.watches.has(`${db} ${key}`));
    if (keys.length > 0) {
      if (!this.#reserve(keys)) throw new CommandError(`ERR ${TOO_LARGE}`);
      const commands = keys.map((key) => ['exists', key]);
      const unit = transactionUnit(commands, caller);
      if (unitBytes(unit) > MAX_UNIT_BYTES) throw new CommandError(`ERR ${TOO_LARGE}`);
      const { result, sinceIdx } = await batcher.execute(unit, true);
      if (result.kind === 'discarded') throw new CommandError(result.error);
      if (result.kind !== 'transaction' || this.isAbandoned) return;
      keys.map(copyOf).forEach((key, at) => {
        const existed = result.replies[at] !== ':0\r\n';
        this.watches.set(`${db} ${key}`, { db, key, sinceIdx, existed });
      });
    }
    this.isWatchBroken = wasBroken;
  }

  #reserve(args: Arguments): boolean {
    const count = this.#argumentCount + args.length;
    const sizeBytes = args.reduce((sum, { length }) => sum + length, this.#argumentBytes);
    if (count > MAX_REDIS_ARGUMENTS || sizeBytes > MAX_REDIS_COMMAND_BYTES) return false;
    this.#argumentCount = count;
    this.#argumentBytes = sizeBytes;
    this.heldBytes += memoryOf(args);
    return true;
  }

  #release(): void {
    this.queued &&= [];
    this.watches.clear();
    this.heldBytes = this.#argumentCount = this.#argumentBytes = 0;
  }
}
