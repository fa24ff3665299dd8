/**
 * The key-space events that no command has logged (G33). Every node derives them from the cause of a
 * change and the stored setting, so all nodes arrive at the same sequence.
 */

import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import { EVENT_CLASSES } from '../engine/model/notifications.ts';

/** The causes of a change, named as Redis names their events, and the flag that enables each. */
export const CAUSE_FLAGS = {
  new: EVENT_CLASSES.new,
  set: EVENT_CLASSES.string,
  del: EVENT_CLASSES.generic,
  expire: EVENT_CLASSES.generic,
  persist: EVENT_CLASSES.generic,
  expired: EVENT_CLASSES.expired,
  hexpired: EVENT_CLASSES.hash,
} as const;

export type Cause = keyof typeof CAUSE_FLAGS;

/** Returns undefined if a command has logged the event, as it does for all but an expiry. */
export function causeOf(effect: Effect, isOfCommand: boolean): Cause | undefined {
  if (effect.kind === 'drop' && effect.isExpired) return 'expired';
  if (isOfCommand) return undefined;
  // The only edit of a clock entry ends fields.
  return effect.kind === 'edit' ? 'hexpired' : 'del';
}
