/** Conditions on one key: their meaning, limits and encoding. */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { notKnown } from '../../../base/codec/decode-failure.ts';
import { checkValue, type Violation } from './validate.ts';
import { readValue, writeValue } from './value-codec.ts';
import { isEqualValue, valueSizeBytes, type Value, type VersionedValue } from './value.ts';

export type Condition =
  | { readonly kind: 'absent' }
  /** The key's version is the log index of the entry that last wrote its value. */
  | { readonly kind: 'version'; readonly version: number }
  | { readonly kind: 'present' }
  /** The key holds a value of the same kind and content. */
  | { readonly kind: 'equal'; readonly value: Value };

const CODE = { none: 0, absent: 1, version: 2, present: 3, equal: 4 } as const;

export function isMet(condition: Condition, actual: VersionedValue | undefined): boolean {
  switch (condition.kind) {
    case 'absent':
      return actual === undefined;
    case 'version':
      return actual?.version === condition.version;
    case 'present':
      return actual !== undefined;
    case 'equal':
      return actual !== undefined && isEqualValue(actual.value, condition.value);
  }
}

export function conditionSizeBytes(condition: Condition | undefined): number {
  return condition?.kind === 'equal' ? valueSizeBytes(condition.value) : 0;
}

export function checkCondition(condition: Condition | undefined): Violation | undefined {
  if (condition?.kind === 'equal') return checkValue(condition.value);
  if (condition?.kind !== 'version') return undefined;
  const { version } = condition;
  if (Number.isSafeInteger(version) && version >= 0) return undefined;
  return { code: 'OMNIKV_USAGE', message: `a version is a non-negative integer, not ${version}` };
}

export function writeCondition(writer: ByteWriter, condition: Condition | undefined): void {
  writer.u8(CODE[condition?.kind ?? 'none']);
  if (condition?.kind === 'version') writer.uint(condition.version);
  else if (condition?.kind === 'equal') writeValue(writer, condition.value);
}

export function readCondition(reader: ByteReader): Condition | undefined {
  const code = reader.u8();
  switch (code) {
    case CODE.none:
      return undefined;
    case CODE.absent:
      return { kind: 'absent' };
    case CODE.version:
      return { kind: 'version', version: reader.uint() };
    case CODE.present:
      return { kind: 'present' };
    case CODE.equal:
      return { kind: 'equal', value: readValue(reader) };
    default:
      throw notKnown(`condition kind ${code}`);
  }
}
