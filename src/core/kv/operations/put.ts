/**
 * put: stores a value; with a condition only if the key is as the caller believes.
 */

import { checkKey, checkValue } from '../model/validate.js';
import type { Value } from '../model/value.js';
import type { ByteReader } from '../../codec/byte-reader.js';
import type { ByteWriter } from '../../codec/byte-writer.js';
import { DecodeFailure } from '../../codec/decode-failure.js';
import { readKey, readValue, writeKey, writeValue } from '../model/value-codec.js';
import type { Declaration } from './declaration.js';

export type Condition =
  | { readonly kind: 'absent' }
  /** The key's version: the log index of its last change. */
  | { readonly kind: 'version'; readonly version: number };

export interface Put {
  readonly kind: 'put';
  readonly key: string;
  readonly value: Value;
  readonly condition: Condition | undefined;
}

const CONDITION_CODE = { none: 0, absent: 1, version: 2 } as const;

export const put: Declaration<Put> = {
  code: 1,
  keysOf: ({ key }) => [key],
  check: ({ key, value }) => checkKey(key) ?? checkValue(value),
  write: (writer, { key, value, condition }) => {
    writeKey(writer, key);
    writeValue(writer, value);
    writeCondition(writer, condition);
  },
  read: (reader) => {
    const key = readKey(reader);
    const value = readValue(reader);
    return { kind: 'put', key, value, condition: readCondition(reader) };
  },
};

function writeCondition(writer: ByteWriter, condition: Condition | undefined): void {
  writer.u8(CONDITION_CODE[condition?.kind ?? 'none']);
  if (condition?.kind === 'version') writer.uint(condition.version);
}

function readCondition(reader: ByteReader): Condition | undefined {
  const code = reader.u8();
  switch (code) {
    case CONDITION_CODE.none:
      return undefined;
    case CONDITION_CODE.absent:
      return { kind: 'absent' };
    case CONDITION_CODE.version:
      return { kind: 'version', version: reader.uint() };
    default:
      throw new DecodeFailure(`condition kind ${code} is not known`);
  }
}
