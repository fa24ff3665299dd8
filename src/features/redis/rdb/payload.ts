/** The payload of DUMP and RESTORE: a type, a value, the version of the format, and a checksum. */

import { arrayOfBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_LIBRARY_BYTES } from '../../../core/base/limits.ts';
import { Crc64 } from './crc64.ts';
import { Cursor } from './cursor.ts';
import { littleEndian } from './encode.ts';
import {
  check,
  CHECKSUM_BYTES,
  FIRST_VALKEY_VERSION,
  OPCODE,
  writtenVersion,
  type Meter,
} from './format.ts';
import { skipKeyMetadata } from './modules.ts';
import { readValue, type ValuePart } from './read-value.ts';
import { ValueInput } from './value-input.ts';

export interface Payload {
  readonly parts: Iterable<ValuePart>;
  /** Says what omnikv cannot store of the value, once all parts have been read. */
  readonly findings: Pick<ValueInput, 'obstacle' | 'loss' | 'hasExpiredElements'>;
}

const FOOTER_BYTES = 2 + CHECKSUM_BYTES;

/** Appends the footer to the head and the body of a value. */
export function sealPayload(value: ByteString, meter: Meter, hasFieldTtls = false): ByteString {
  const covered = value + littleEndian(writtenVersion(hasFieldTtls), 2);
  return covered + new Crc64().add(checkedBytes(covered, meter)).digest();
}

/**
 * Returns undefined if the checksum is wrong. Any version is accepted, because a new encoding always
 * gets a new type. Reading the parts throws like `readValue`.
 */
export function openPayload(payload: ByteString, nowMs: number, meter: Meter): Payload | undefined {
  const bytes = verified(payload, meter);
  if (bytes === undefined) return undefined;
  const isValkey = new Cursor(bytes.subarray(-2), meter).uint(2) >= FIRST_VALKEY_VERSION;
  const cursor = new Cursor(bytes.subarray(0, -2), meter);
  const input = new ValueInput(cursor, { isValkey, nowMs, templates: new Map() });
  return { parts: partsOf(input), findings: input };
}

/** Returns the code in a payload of FUNCTION DUMP. Throws like `readValue`. */
export function librariesInPayload(payload: ByteString, meter: Meter): ByteString[] {
  const bytes = verified(payload, meter);
  check(bytes !== undefined, 'DUMP payload version or checksum are wrong');
  const cursor = new Cursor(bytes.subarray(0, -2), meter);
  const codes: ByteString[] = [];
  while (cursor.remainingBytes > 0) {
    check(cursor.u8() === OPCODE.functionLibrary, 'given type is not a function');
    const code = cursor.string(MAX_LIBRARY_BYTES);
    check(typeof code === 'string', 'a library is too large');
    meter.allocate(64);
    codes.push(code);
  }
  return codes;
}

/** Returns the bytes before the checksum, or undefined if it is wrong. */
function verified(payload: ByteString, meter: Meter): Uint8Array | undefined {
  if (payload.length < FOOTER_BYTES) return undefined;
  const bytes = checkedBytes(payload.slice(0, -CHECKSUM_BYTES), meter);
  return payload.endsWith(new Crc64().add(bytes).digest()) ? bytes : undefined;
}

function* partsOf(input: ValueInput): Generator<ValuePart, void> {
  const { cursor } = input;
  let type = cursor.u8();
  if (type === OPCODE.keyMetadata) {
    skipKeyMetadata(cursor);
    input.loss = 'the metadata of modules';
    type = cursor.u8();
  }
  yield* readValue(input, type);
  check(cursor.remainingBytes === 0, 'bytes follow the value');
}

/** Copies the bytes, and charges for their checksum. */
function checkedBytes(bytes: ByteString, meter: Meter): Uint8Array {
  meter.allocate(bytes.length);
  meter.charge(20 + (bytes.length >> 3));
  return arrayOfBytes(bytes);
}
