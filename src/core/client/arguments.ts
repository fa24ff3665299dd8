/**
 * Turns the arguments of a public call into parts of a request. A request is encoded later, and
 * again for every retry, so it must share no mutable memory with the caller.
 */

import { SlabCopies } from '../base/codec/slab-copies.ts';
import type { Condition } from '../store/kv/operations/index.ts';
import { MAX_VALUE_BYTES } from '../base/limits.ts';
import type { PutOptions } from './options.ts';

const copies = new SlabCopies();

export function copyBytes(bytes: Uint8Array): Uint8Array {
  // An oversized value is rejected before the call returns, so a copy would only waste memory.
  return bytes.length > MAX_VALUE_BYTES ? bytes : copies.copy(bytes, 0, bytes.length);
}

export function conditionOf(options: PutOptions | undefined): Condition | undefined {
  if (options?.ifAbsent === true) return { kind: 'absent' };
  if (options?.ifVersion === undefined) return undefined;
  return { kind: 'version', version: options.ifVersion };
}
