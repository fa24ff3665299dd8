/**
 * The entry of a flush names its user and its time, which `omnikv undo` needs. Each note is a
 * hidden key that the same entry sets and drops: it changes no state, and every release can apply it.
 */

import { LOCAL } from '../../../base/audit.ts';
import { SUBSCRIPTIONS_DATABASE } from '../model/format-constants.ts';
import type { Effect } from './model/effect.ts';

const NOTE = { db: SUBSCRIPTIONS_DATABASE, key: 'flushed-by' };
const TIME_NOTE = { db: SUBSCRIPTIONS_DATABASE, key: 'flushed-at' };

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
  return effectsOf(NOTE, rights.userName ?? CREDENTIAL + (rights.credential ?? LOCAL));
}

/** A cluster without an archive has no stamps, and a node may apply the entry much later (Y50). */
export function flushTimeNoteOf(wallMs: number): Effect[] {
  return effectsOf(TIME_NOTE, String(Math.max(0, Math.floor(wallMs))));
}

function effectsOf(note: typeof NOTE, value: string): Effect[] {
  return [
    { kind: 'set', ...note, value, keepsTtl: false },
    { kind: 'drop', ...note, isExpired: false },
  ];
}

export function isFlushNote(effect: Effect): boolean {
  return concerns(NOTE, effect) || concerns(TIME_NOTE, effect);
}

function concerns({ db, key }: typeof NOTE, effect: Effect): boolean {
  return 'key' in effect && effect.db === db && effect.key === key;
}

/** Returns undefined unless the effect notes the time of a flush. */
export function flushTimeOf(effect: Effect): number | undefined {
  const isNote = effect.kind === 'set' && concerns(TIME_NOTE, effect);
  return isNote && /^\d{1,15}$/.test(effect.value) ? Number(effect.value) : undefined;
}

/** Returns undefined unless the effect notes the user of a flush. */
export function flusherOf(effect: Effect): Flusher | undefined {
  if (effect.kind !== 'set' || !concerns(NOTE, effect)) return undefined;
  const { value } = effect;
  return value.startsWith(CREDENTIAL)
    ? { credential: value.slice(CREDENTIAL.length) }
    : { user: value };
}
