/** put stores a value, optionally with a TTL and only if a condition holds. */

import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import {
  checkCondition,
  readCondition,
  writeCondition,
  type Condition,
} from '../model/condition.ts';
import { checkTtl, isLongTtl, readTtl, writeTtl, type TtlChange } from '../model/expiry.ts';
import {
  BASE_LEVEL,
  COORDINATION_LEVEL,
  LARGE_DATA_LEVEL,
  MAX_LONG_TTL_MS,
} from '../model/format-constants.ts';
import { checkKey, checkPair, checkValue, refuse, type Violation } from '../model/validate.ts';
import { readKey, readValue, writeKey, writeValue } from '../model/value-codec.ts';
import type { Value } from '../model/value.ts';
import { decoded, type Declaration, type Encoding } from '../model/declaration.ts';

export interface Put {
  readonly kind: 'put';
  readonly key: string;
  readonly value: Value;
  readonly condition: Condition | undefined;
  /** If omitted, the put removes an existing expiry (V6). */
  readonly ttlMs?: TtlChange;
}

export type PutReply = 'stored' | 'conditionFailed' | 'quotaExceeded';

const plain: Encoding<Put> = {
  code: 1,
  level: BASE_LEVEL,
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

/** Encodes the fields of `plain`, then whether the expiry is kept, then the TTL. */
const extended: Encoding<Put> = {
  code: 5,
  level: COORDINATION_LEVEL,
  write: (writer, operation) => {
    const { ttlMs } = operation;
    refuse(checkExtras(operation));
    plain.write(writer, operation);
    writer.bool(ttlMs === 'keep');
    writeTtl(writer, ttlMs === 'keep' ? undefined : ttlMs);
  },
  read: (reader) => {
    const key = readKey(reader);
    const value = readValue(reader);
    const condition = readCondition(reader);
    const keepsExpiry = reader.bool();
    const ttlMs = readTtl(reader, MAX_LONG_TTL_MS);
    if (keepsExpiry && ttlMs !== undefined) throw new DecodeFailure('a TTL that is set and kept');
    const operation: Put = {
      kind: 'put',
      key,
      value,
      condition,
      ttlMs: keepsExpiry ? 'keep' : ttlMs,
    };
    return decoded(operation, checkExtras(operation));
  },
};

/** An import writes a string with the TTL that a Redis client gave it, which may exceed ten years. */
const longLived: Encoding<Put> = { ...extended, code: 48, level: LARGE_DATA_LEVEL };

export const put: Declaration<Put> = {
  encodings: [plain, extended, longLived],
  encodingOf: ({ condition, ttlMs }) => {
    if (ttlMs !== undefined) return isLongTtl(ttlMs) ? longLived : extended;
    return condition?.kind === 'present' || condition?.kind === 'equal' ? extended : plain;
  },
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: (operation) =>
    checkKey(operation.key) ?? checkValue(operation.value) ?? checkExtras(operation),
  mayGrow: () => true,
  ttlCount: ({ ttlMs }) => (typeof ttlMs === 'number' ? 1 : 0),
};

function checkExtras({ value, condition, ttlMs }: Put): Violation | undefined {
  const violation =
    condition?.kind === 'equal' ? checkPair(value, condition.value) : checkCondition(condition);
  return violation ?? (isLongTtl(ttlMs) && Number.isInteger(ttlMs) ? undefined : checkTtl(ttlMs));
}
