/** Turns the TTL of a command into an effect that every node of the cluster can read. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { isLongTtl } from '../../kv/model/expiry.js';
import { LARGE_DATA_LEVEL, MAX_LONG_TTL_MS } from '../../kv/model/format-constants.js';
import type { Effect } from '../../kv/redis/model/effect.js';
import type { Ttl } from '../model/command.js';

interface Levels {
  readonly level: number;
  requireLevel(level: number): void;
}

/** `ttl` is a number of milliseconds, a `Ttl`, or undefined to remove the expiry. */
export function expireEffect(
  db: number,
  key: ByteString,
  ttl: number | Ttl | undefined,
  levels: Levels,
): Effect {
  if (ttl === undefined) return { kind: 'expire', db, key, ttlMs: undefined, unixMs: undefined };
  const givenMs = typeof ttl === 'number' ? ttl : ttl.ms;
  const ttlMs = Math.min(Math.max(1, Math.ceil(givenMs)), MAX_LONG_TTL_MS);
  if (isLongTtl(ttlMs)) levels.requireLevel(LARGE_DATA_LEVEL);
  // Absolute times work at level 4 too, so they must not end the chance to roll an upgrade back.
  const keepsTime =
    typeof ttl !== 'number' && givenMs <= MAX_LONG_TTL_MS && levels.level >= LARGE_DATA_LEVEL;
  return { kind: 'expire', db, key, ttlMs, unixMs: keepsTime ? ttl.unixMs : undefined };
}
