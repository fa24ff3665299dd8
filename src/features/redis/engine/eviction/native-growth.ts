/** Bounds what native writes add to the usage, without executing them. */

import { bytesOfText, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { utf8SizeBytes } from '../../../../core/base/codec/utf8.ts';
import { ticketBytes } from '../../../../core/store/kv/locks.ts';
import { KEY_OVERHEAD_BYTES } from '../../../../core/store/kv/model/format-constants.ts';
import { valueSizeBytes, type Value } from '../../../../core/store/kv/model/value.ts';
import {
  keysOf,
  type Operation,
  type Statement,
} from '../../../../core/store/kv/operations/index.ts';
import { MAX_VALUE_BYTES } from '../../../../core/base/limits.ts';
import { usageIn, type RedisOverlay } from '../execution/redis-overlay.ts';

/** A counter that is spelled as text has at most this many bytes. */
const MAX_COUNTER_BYTES = 20;

/**
 * A bound that holds for any state. It must be 0 unless `mayGrow` is true: the disk guard lets the other
 * writes pass but stops eviction, so they would wait for victims until their deadline.
 */
export function maxGrowthOf(operation: Operation): number {
  if (operation.kind === 'acquire') return ticketBytes(operation);
  if (operation.kind !== 'transaction') return sizeAfter(operation, largestValue);
  return operation.statements.reduce((sum, each) => sum + sizeAfter(each, largestValue), 0);
}

/**
 * A tighter bound for consecutive writes that follow a round. Whichever of their conditions hold,
 * a key is never larger than the largest value that it had or that a write has for it.
 */
export class NativeGrowth {
  /** The keys of the writes so far. The bounds hold only if none of them is evicted. */
  readonly keys = new Set<ByteString>();
  readonly #maxSizes = new Map<string, number>();

  /** Returns the growth of the next write. */
  measure(operation: Operation, overlay: RedisOverlay): number {
    if (operation.kind === 'acquire') return ticketBytes(operation);
    for (const key of keysOf(operation)) this.keys.add(bytesOfText(key));
    const sizeOf = (key: string): number => this.#maxSizes.get(key) ?? storedSizeOf(overlay, key);
    let growthBytes = 0;
    for (const write of operation.kind === 'transaction' ? operation.statements : [operation]) {
      if (!('key' in write)) continue;
      const oldBytes = sizeOf(write.key);
      const newBytes = Math.max(oldBytes, sizeAfter(write, sizeOf));
      this.#maxSizes.set(write.key, newBytes);
      growthBytes += newBytes - oldBytes;
    }
    return growthBytes;
  }
}

/** The usage of the write's key after it, or 0 if it stores nothing. */
function sizeAfter(write: Operation | Statement, sizeOf: (key: string) => number): number {
  switch (write.kind) {
    case 'put':
      return keyBytesOf(write.key) + contentBytesOf(write.value);
    case 'compareAndSet':
      return keyBytesOf(write.key) + contentBytesOf(write.replacement);
    case 'increment':
      return keyBytesOf(write.key);
    // A decrement creates a missing key only if it subtracts 0.
    case 'decrement':
      return write.by === 0n ? keyBytesOf(write.key) : 0;
    case 'add':
      return keyBytesOf(write.key) + MAX_COUNTER_BYTES;
    case 'copy':
      return keyBytesOf(write.key) + sizeOf(write.from);
    default:
      return 0;
  }
}

function largestValue(): number {
  return MAX_VALUE_BYTES;
}

function keyBytesOf(key: string): number {
  return KEY_OVERHEAD_BYTES + utf8SizeBytes(key)!;
}

function contentBytesOf(value: Value): number {
  return value.kind === 'u64' ? 0 : valueSizeBytes(value);
}

function storedSizeOf(overlay: RedisOverlay, key: string): number {
  const bytes = bytesOfText(key);
  const entry = overlay.find(0, bytes);
  return entry === undefined ? 0 : usageIn(0, bytes, entry.value);
}
