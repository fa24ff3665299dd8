/** touch gives an existing key a new TTL, or makes it permanent. The value and version stay. */

import {
  checkCondition,
  readCondition,
  writeCondition,
  type Condition,
} from '../model/condition.ts';
import { checkTtl, readTtl, writeTtl } from '../model/expiry.ts';
import { COORDINATION_LEVEL } from '../model/format-constants.ts';
import { checkKey, refuse, type Violation } from '../model/validate.ts';
import { readKey, writeKey } from '../model/value-codec.ts';
import type { Declaration } from '../model/declaration.ts';

export interface Touch {
  readonly kind: 'touch';
  readonly key: string;
  /** Undefined removes the expiry. */
  readonly ttlMs: number | undefined;
  readonly condition: Condition | undefined;
}

export type TouchReply = 'touched' | 'conditionFailed';

export const touch: Declaration<Touch> = {
  encodings: [
    {
      code: 7,
      level: COORDINATION_LEVEL,
      write: (writer, operation) => {
        refuse(checkTouch(operation));
        writeKey(writer, operation.key);
        writeTtl(writer, operation.ttlMs);
        writeCondition(writer, operation.condition);
      },
      read: (reader) => ({
        kind: 'touch',
        key: readKey(reader),
        ttlMs: readTtl(reader),
        condition: readCondition(reader),
      }),
    },
  ],
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: checkTouch,
  mayGrow: () => false,
  ttlCount: ({ ttlMs }) => (ttlMs === undefined ? 0 : 1),
};

function checkTouch({ key, ttlMs, condition }: Touch): Violation | undefined {
  return checkKey(key) ?? checkTtl(ttlMs) ?? checkCondition(condition);
}
