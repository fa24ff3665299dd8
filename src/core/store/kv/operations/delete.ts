/** delete removes keys atomically and counts those that existed. */

import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import {
  checkCondition,
  readCondition,
  writeCondition,
  type Condition,
} from '../model/condition.ts';
import { BASE_LEVEL, COORDINATION_LEVEL } from '../model/format-constants.ts';
import { checkKeys, refuse, type Violation } from '../model/validate.ts';
import { readKey, readKeys, writeKey, writeKeys } from '../model/value-codec.ts';
import type { Declaration, Encoding } from '../model/declaration.ts';

export interface Delete {
  readonly kind: 'delete';
  readonly keys: readonly string[];
  /** A delete with a condition names exactly one key. */
  readonly condition?: Condition | undefined;
}

export type DeleteReply = 'deleted' | 'conditionFailed';

const plain: Encoding<Delete> = {
  code: 2,
  level: BASE_LEVEL,
  write: (writer, { keys }) => writeKeys(writer, keys),
  read: (reader) => ({ kind: 'delete', keys: readKeys(reader) }),
};

const conditional: Encoding<Delete> = {
  code: 6,
  level: COORDINATION_LEVEL,
  write: (writer, operation) => {
    refuse(checkDelete(operation));
    writeKey(writer, operation.keys[0]!);
    writeCondition(writer, operation.condition);
  },
  read: (reader) => {
    const keys = [readKey(reader)];
    const condition = readCondition(reader);
    if (condition === undefined)
      throw new DecodeFailure('a conditional delete without a condition');
    return { kind: 'delete', keys, condition };
  },
};

export const deletion: Declaration<Delete> = {
  encodings: [plain, conditional],
  encodingOf: ({ condition }) => (condition === undefined ? plain : conditional),
  role: 'writer',
  keysOf: ({ keys }) => keys,
  check: checkDelete,
  mayGrow: () => false,
  ttlCount: () => 0,
};

function checkDelete({ keys, condition }: Delete): Violation | undefined {
  if (condition !== undefined && keys.length !== 1) {
    const message = `a delete with a condition names one key, not ${keys.length}`;
    return { code: 'OMNIKV_USAGE', message };
  }
  return checkKeys(keys) ?? checkCondition(condition);
}
