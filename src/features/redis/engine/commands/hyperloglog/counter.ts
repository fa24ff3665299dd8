import { readByteString, type ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { Context } from '../../model/command.ts';
import { copyWork } from '../common/costs.ts';
import { mergeDense, packDense, raiseDense } from './dense.ts';
import { EditedString } from './edited-string.ts';
import {
  checkHeader,
  DENSE,
  EMPTY_COUNTER,
  ENCODING_OFFSET,
  HEADER_BYTES,
  isDense,
  STALE_BIT,
  STALE_OFFSET,
} from './format.ts';
import { PASS_WORK, REGISTER_COUNT, type Registers } from './registers.ts';
import { mergeSparse, SparseEditor } from './sparse.ts';

const RAISE_WORK = 20;

/**
 * The HyperLogLog of a key, which is empty if the key is missing. Nothing is written before `save`, so a
 * command that meets a corrupt counter changes nothing.
 */
export class Counter {
  /** The key's string when the counter was opened. */
  readonly stored: ByteString | undefined;
  readonly #context: Context;
  readonly #key: ByteString;
  #string: EditedString;
  /** Undefined if the counter is dense. */
  #sparse: SparseEditor | undefined;

  /** Throws WRONGTYPE if the key holds anything but a counter. */
  constructor(context: Context, key: ByteString) {
    this.stored = context.db.string(key);
    const value = this.stored ?? EMPTY_COUNTER;
    checkHeader(value);
    context.charge(copyWork(value.length));
    this.#context = context;
    this.#key = key;
    this.#string = new EditedString(key, value, this.stored !== undefined);
    this.#sparse = isDense(value) ? undefined : new SparseEditor(this.#string, context);
  }

  get isDense(): boolean {
    return this.#sparse === undefined;
  }

  /** Raises each of `registers` to this counter's value. */
  mergeInto(registers: Registers): void {
    const string = this.#string;
    this.#context.charge(this.isDense ? PASS_WORK : string.length);
    if (this.isDense) mergeDense(string.bytes, registers);
    else mergeSparse(string, registers);
  }

  /** Returns whether the register was below `rank`. */
  raise(index: number, rank: number): boolean {
    const outcome = this.#sparse?.raise(index, rank) ?? 'full';
    if (outcome === 'full') this.convertToDense();
    const isRaised = outcome === 'full' ? raiseDense(this.#string, index, rank) : outcome;
    if (isRaised) this.#context.charge(RAISE_WORK);
    return isRaised;
  }

  convertToDense(): void {
    if (this.isDense) return;
    const registers = new Uint8Array(REGISTER_COUNT);
    this.mergeInto(registers);
    this.#context.charge(PASS_WORK);
    const header = readByteString(this.#string.bytes, 0, HEADER_BYTES);
    this.#string = new EditedString(
      this.#key,
      header + readByteString(packDense(registers)),
      false,
    );
    this.#string.replace(ENCODING_OFFSET, 1, [DENSE]);
    this.#sparse = undefined;
  }

  /** Writes the changes, and marks the cached count as out of date. */
  save(): void {
    const string = this.#string;
    const flags = string.bytes[STALE_OFFSET]!;
    if (!(flags & STALE_BIT)) string.replace(STALE_OFFSET, 1, [flags | STALE_BIT]);
    string.save(this.#context);
  }
}
