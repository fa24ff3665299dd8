/** Tells the entries that a user would call writes from the rest. */

import { SUBSCRIPTIONS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import { decodeCommand } from '../../../../core/store/kv/operations/command-codec.ts';
import { readEffects } from '../../../../core/store/kv/redis/effect-codec.ts';

/** False for times, new sessions, published messages, and what gateways record about themselves. */
export function mayChangeData(entry: Uint8Array): boolean {
  const decoded = decodeCommand(entry);
  if (!decoded.ok) return true;
  const command = decoded.value;
  if (command.kind !== 'effects') return !['stamp', 'clock', 'register'].includes(command.kind);
  try {
    for (const effect of readEffects(command.effects)) {
      if (effect.kind !== 'publish' && effect.db !== SUBSCRIPTIONS_DATABASE) return true;
    }
  } catch {
    // The nodes may be of a later version than the archiver.
    return true;
  }
  return command.partBytes !== undefined;
}
