/** The message with which a restored cluster introduces itself to a possible sibling (N66). */

import { list, optional, record, text, uint } from '../../../core/base/codec/fields.ts';
import { MAX_PREDECESSORS } from '../../../core/base/limits.ts';
import { addressField } from '../../../core/store/kv/model/access.ts';
import type { Branch } from '../../../core/store/wire/node-conditions.ts';

export interface Introduction {
  /** The address that the sender advertises. */
  readonly address: string;
  readonly predecessorIds: readonly string[];
  readonly branch: Branch;
}

export const introductionField = record<Introduction>({
  address: addressField,
  predecessorIds: list(text(32, 'cluster id'), MAX_PREDECESSORS),
  branch: record<Branch>({
    restoredAtMs: uint,
    sourceIdx: optional(uint),
    entryCount: optional(uint),
    nodeCount: uint,
    gatewayCount: uint,
  }),
});
