/** The slots into which Redis Cluster divides the keys. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

export const REDIS_CLUSTER_SLOTS = 16_384;

/** The CRC-16/XMODEM of the key, or of the text in its first pair of braces if that is not empty. */
export function slotOf(key: ByteString): number {
  const open = key.indexOf('{');
  const close = open < 0 ? -1 : key.indexOf('}', open);
  const hashed = close > open + 1 ? key.slice(open + 1, close) : key;
  let crc = 0;
  for (let at = 0; at < hashed.length; at++) {
    crc ^= hashed.charCodeAt(at) << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % REDIS_CLUSTER_SLOTS;
}
