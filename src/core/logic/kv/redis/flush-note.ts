/**
 * The entry of a flush names its user, so that `omnikv undo` can show it from an archive. The note is a
 * hidden key that the same entry sets and drops: it changes no state, and every release can apply it.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { SUBSCRIPTIONS_DATABASE } from '../model/format-constants.js';
import type { Effect } from './model/effect.js';

const NOTE = { db: SUBSCRIPTIONS_DATABASE, key: 'flushed-by' };

export function flushNoteOf(user: ByteString): Effect[] {
  return [
    { kind: 'set', ...NOTE, value: user, keepsTtl: false },
    { kind: 'drop', ...NOTE, isExpired: false },
  ];
}

/** Returns undefined unless the effect is such a note. */
export function flushUserOf(effect: Effect): ByteString | undefined {
  const isNote = effect.kind === 'set' && effect.db === NOTE.db && effect.key === NOTE.key;
  return isNote ? effect.value : undefined;
}
