/** Turns the TTL of a command into an effect. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_LONG_TTL_MS } from '../../../../core/store/kv/model/format-constants.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import type { Ttl } from '../model/command.ts';

/** `ttl` is a number of milliseconds, a `Ttl`, or undefined to remove the expiry. */
export function expireEffect(db: number, key: ByteString, ttl: number | Ttl | undefined): Effect {
  if (ttl === undefined) return { kind: 'expire', db, key, ttlMs: undefined, unixMs: undefined };
  const givenMs = typeof ttl === 'number' ? ttl : ttl.ms;
  const ttlMs = Math.min(Math.max(1, Math.ceil(givenMs)), MAX_LONG_TTL_MS);
  const keepsTime = typeof ttl !== 'number' && givenMs <= MAX_LONG_TTL_MS;
  return { kind: 'expire', db, key, ttlMs, unixMs: keepsTime ? ttl.unixMs : undefined };
}
