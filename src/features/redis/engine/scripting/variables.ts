/** The variables of one library for one user, which last from call to call. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_LIBRARY_VARIABLE_BYTES } from '../../../../core/base/limits.ts';
import { Addresses, detached, retainedBytes, type LuaFunction } from '../../lua/index.ts';

/** Calls may allocate this much, or half of the last result, before the variables are measured again. */
const MIN_UNMEASURED_BYTES = 16 * 1_024;
const MAX_COPIED_BYTES = 1_024 * 1_024;

export interface TopLevel {
  readonly chunk: LuaFunction;
  /** The keys are the names of the functions in lower case. */
  readonly callbacks: ReadonlyMap<ByteString, LuaFunction>;
  /** What running the top level has allocated. */
  readonly sizeBytes: number;
}

export class Variables {
  readonly addresses = new Addresses();
  /** Undefined until the first call has run the library's top level. */
  topLevel: TopLevel | undefined;
  #measuredBytes = 0;
  #unmeasuredBytes = 0;

  /** Prepares a string from outside Lua, which may be a slice of a whole batch that it would keep alive. */
  admit(text: ByteString): ByteString {
    // A long string is copied only if the measurement after the call finds it in a variable.
    const isLong = text.length > MAX_COPIED_BYTES;
    this.#unmeasuredBytes += isLong ? Infinity : text.length;
    return isLong ? text : detached(text);
  }

  noteCall(allocatedBytes: number): void {
    this.#unmeasuredBytes += allocatedBytes;
  }

  /**
   * Returns the size of the variables, or Infinity if they have outgrown their limit. Most of what a
   * call allocates is garbage, so only a measurement counts. Allocations pay for its time.
   */
  measure(): number {
    const isDue = this.#unmeasuredBytes >= Math.max(MIN_UNMEASURED_BYTES, this.#measuredBytes / 2);
    if (isDue && this.topLevel !== undefined) {
      const { chunk, callbacks, sizeBytes } = this.topLevel;
      const maxBytes = sizeBytes + MAX_LIBRARY_VARIABLE_BYTES;
      const measuredBytes = retainedBytes(callbacks.values(), chunk, maxBytes);
      this.#measuredBytes = measuredBytes > maxBytes ? Infinity : measuredBytes;
      this.#unmeasuredBytes = 0;
    }
    return this.#measuredBytes + MIN_UNMEASURED_BYTES;
  }
}
