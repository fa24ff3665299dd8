/**
 * setQuota limits the size of the state. Whether a write fits is decided when its entry is applied,
 * so all replicas agree (O14).
 */

import { COORDINATION_LEVEL } from '../model/format-constants.js';
import { refuse, type Violation } from '../model/validate.js';
import type { Declaration } from './declaration.js';

export interface SetQuota {
  readonly kind: 'setQuota';
  /** Undefined removes the quota. */
  readonly quotaBytes: number | undefined;
}

export type SetQuotaReply = 'quotaSet';

export const setQuota: Declaration<SetQuota> = {
  encodings: [
    {
      code: 14,
      level: COORDINATION_LEVEL,
      write: (writer, operation) => {
        refuse(checkQuota(operation));
        writer.uint(operation.quotaBytes ?? 0);
      },
      read: (reader) => ({ kind: 'setQuota', quotaBytes: reader.uint() || undefined }),
    },
  ],
  role: 'admin',
  keysOf: () => [],
  check: checkQuota,
  mayGrow: () => false,
  ttlCount: () => 0,
};

function checkQuota({ quotaBytes }: SetQuota): Violation | undefined {
  if (quotaBytes === undefined || (Number.isSafeInteger(quotaBytes) && quotaBytes >= 1)) {
    return undefined;
  }
  return { code: 'OMNIKV_USAGE', message: `a quota is at least 1 byte, not ${quotaBytes}` };
}
