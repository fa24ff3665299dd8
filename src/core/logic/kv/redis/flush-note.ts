/**
 * The entry of a flush names its user, so that `omnikv undo` can show it from an archive. The note is a
 * hidden key that the same entry sets and drops: it changes no state, and every release can apply it.
 */

import { LOCAL } from '../../../base/audit.js';
import { SUBSCRIPTIONS_DATABASE } from '../model/format-constants.js';
import type { Effect } from './model/effect.js';

const NOTE = { db: SUBSCRIPTIONS_DATABASE, key: 'flushed-by' };

/** No user has this in its name, because of the space. */
const CREDENTIAL = 'credential ';

/** A client with the rights of its gateway has no user, so the gateway's credential stands for it. */
export interface Flusher {
  readonly user?: string;
  readonly credential?: string;
}

export function flushNoteOf(rights: {
  readonly userName?: string | undefined;
  readonly credential?: string | undefined;
}): Effect[] {
  const value = rights.userName ?? CREDENTIAL + (rights.credential ?? LOCAL);
  return [
    { kind: 'set', ...NOTE, value, keepsTtl: false },
    { kind: 'drop', ...NOTE, isExpired: false },
  ];
}

export function isFlushNote(effect: Effect): boolean {
  return 'key' in effect && effect.db === NOTE.db && effect.key === NOTE.key;
}

/** Returns undefined unless the effect is such a note. */
export function flusherOf(effect: Effect): Flusher | undefined {
  if (effect.kind !== 'set' || !isFlushNote(effect)) return undefined;
  const { value } = effect;
  return value.startsWith(CREDENTIAL)
    ? { credential: value.slice(CREDENTIAL.length) }
    : { user: value };
}
