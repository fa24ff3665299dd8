/**
 * A node tells its zone to every peer that connects, so that the peer still knows it when the node
 * is down.
 *
 *     zone notice: the name of the sender's zone, which is empty if it has none
 */

import { DecodeFailure } from '../../../core/base/codec/decode-failure.ts';
import { decodeAll, type Decoded } from '../../../core/base/codec/decoded.ts';
import { MAX_HANDSHAKE_BYTES, MAX_ZONE_LENGTH } from '../../../core/base/limits.ts';
import { isZoneName } from '../../../core/base/zones.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../../core/log/wire/frame.ts';

export interface ZoneNotice {
  readonly zone: string | undefined;
}

export function encodeZoneNotice({ zone = '' }: ZoneNotice): Uint8Array {
  const writer = beginFrame(zone.length + 1);
  writer.text(zone);
  return endFrame(writer, FRAME_KIND.zone, MAX_HANDSHAKE_BYTES);
}

export function decodeZoneNotice(body: Uint8Array): Decoded<ZoneNotice> {
  return decodeAll(body, (reader) => {
    const zone = reader.text(MAX_ZONE_LENGTH, 'zone');
    if (zone === '') return { zone: undefined };
    if (isZoneName(zone)) return { zone };
    throw new DecodeFailure('the name of the zone is invalid');
  });
}
