/** The fields with which a client confirms its reads itself (Q8). */

import { list, pid, record, text, uint } from '../../base/codec/fields.ts';
import { MAX_LISTED_NODES } from '../kv/model/format-constants.ts';
import type { Leadership } from './client-messages.ts';

/** Four integers of up to 16 digits, and their separators. */
export const ballotText = text(80, 'ballot');

export const leadershipField = record<Leadership>({
  ballot: ballotText,
  followers: list(pid, MAX_LISTED_NODES),
  neededCount: uint,
});
