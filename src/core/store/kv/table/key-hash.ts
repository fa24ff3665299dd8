/**
 * The hash of a key: 32 bits, signed. The key table chooses a page by the first bits and a slot by
 * the last ones, so both must be well mixed.
 *
 * A server picks a random seed, because an attacker may choose its keys, as they do in a rate
 * limiter. No snapshot and no reply depends on a hash (O15).
 */

export const DEFAULT_HASH_SEED = 0x3c6ef372;

export function hashKey(key: string, seed = DEFAULT_HASH_SEED): number {
  let hash = seed;
  for (let at = 0; at < key.length; at++) hash = mix(hash, key.charCodeAt(at));
  return finish(hash);
}

/** Like `hashKey`, for a key that is stored as Latin-1 bytes. Avoids creating a string. */
export function hashKeyBytes(
  bytes: Uint8Array,
  from: number,
  length: number,
  seed = DEFAULT_HASH_SEED,
): number {
  let hash = seed;
  for (let at = from; at < from + length; at++) hash = mix(hash, bytes[at]!);
  return finish(hash);
}

function mix(hash: number, character: number): number {
  const mixed = Math.imul(hash ^ character, 0x5bd1e995);
  return mixed ^ (mixed >>> 15);
}

function finish(hash: number): number {
  const mixed = Math.imul(hash ^ (hash >>> 13), 0x85ebca6b);
  return mixed ^ (mixed >>> 16);
}
