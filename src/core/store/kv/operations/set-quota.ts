/**
 * setQuota limits the size of the state, and says which databases evict keys at that limit. Whether
 * a write fits is decided when its entry is applied, so all replicas agree (O14).
 */

import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { EVICTION_POLICIES, isEvictionPolicy, type PolicyChange } from '../model/eviction.ts';
import {
  COORDINATION_LEVEL,
  LARGE_DATA_LEVEL,
  REDIS_DATABASES,
} from '../model/format-constants.ts';
import { refuse, usage, type Violation } from '../model/validate.ts';
import type { Declaration, Encoding } from '../model/declaration.ts';

export interface SetQuota {
  readonly kind: 'setQuota';
  /** Undefined removes the quota, unless `eviction.keepsQuota` is set. */
  readonly quotaBytes: number | undefined;
  readonly eviction?: (PolicyChange & { readonly keepsQuota: boolean }) | undefined;
}

export type SetQuotaReply = 'quotaSet';

const plain: Encoding<SetQuota> = {
  code: 14,
  level: COORDINATION_LEVEL,
  write: (writer, operation) => {
    refuse(checkQuota(operation));
    writer.uint(operation.quotaBytes ?? 0);
  },
  read: (reader) => ({ kind: 'setQuota', quotaBytes: reader.uint() || undefined }),
};

/** Encodes the field of `plain`, whether the quota is kept, the policy, and the database or 16 for all. */
const withEviction: Encoding<SetQuota> = {
  code: 49,
  level: LARGE_DATA_LEVEL,
  write: (writer, operation) => {
    const { keepsQuota, policy, db } = operation.eviction!;
    plain.write(writer, operation);
    writer.bool(keepsQuota);
    writer.uint(EVICTION_POLICIES.indexOf(policy));
    writer.uint(db ?? REDIS_DATABASES);
  },
  read: (reader) => {
    const { quotaBytes } = plain.read(reader);
    const keepsQuota = reader.bool();
    if (keepsQuota && quotaBytes !== undefined)
      throw new DecodeFailure('a quota that is set and kept');
    const policy = EVICTION_POLICIES[reader.uintUpTo(EVICTION_POLICIES.length - 1, 'policy')]!;
    const db = reader.uintUpTo(REDIS_DATABASES, 'database');
    const eviction = { keepsQuota, policy, db: db === REDIS_DATABASES ? undefined : db };
    return { kind: 'setQuota', quotaBytes, eviction };
  },
};

export const setQuota: Declaration<SetQuota> = {
  encodings: [plain, withEviction],
  encodingOf: ({ eviction }) => (eviction === undefined ? plain : withEviction),
  role: 'admin',
  keysOf: () => [],
  check: checkQuota,
  mayGrow: () => false,
  ttlCount: () => 0,
};

function checkQuota({ quotaBytes, eviction }: SetQuota): Violation | undefined {
  if (quotaBytes !== undefined && !(Number.isSafeInteger(quotaBytes) && quotaBytes >= 1))
    return usage(`a quota is at least 1 byte, not ${quotaBytes}`);
  if (eviction === undefined) return undefined;
  const { keepsQuota, policy, db = 0 } = eviction;
  if (keepsQuota && quotaBytes !== undefined) return usage('a quota cannot be both set and kept');
  if (!isEvictionPolicy(policy))
    return usage(`an eviction policy is one of ${EVICTION_POLICIES.join(', ')}`);
  if (Number.isInteger(db) && db >= 0 && db < REDIS_DATABASES) return undefined;
  return usage(`a database is a number from 0 to ${REDIS_DATABASES - 1}, not ${db}`);
}
