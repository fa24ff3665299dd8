/**
 * An announcement tells a peer where the sender listens (N12). A joining node also uses it to ask
 * the leader to admit it (M17). It has no response: the sender repeats it until its own log shows
 * the result.
 *
 *     announcement: address | 1 if the sender reports that it has caught up, otherwise 0
 */

import { decodeAll, type Decoded } from '../../../core/base/codec/decoded.ts';
import { bool, record } from '../../../core/base/codec/fields.ts';
import { addressField } from '../../../core/store/kv/model/access.ts';
import { MAX_HANDSHAKE_BYTES } from '../../../core/base/limits.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../../core/log/wire/frame.ts';

export interface Announcement {
  readonly address: string;
  readonly hasCaughtUp: boolean;
}

const TYPICAL_BYTES = 64;
const announcement = record<Announcement>({ address: addressField, hasCaughtUp: bool });

export function encodeAnnouncement(value: Announcement): Uint8Array {
  const writer = beginFrame(TYPICAL_BYTES);
  announcement.write(writer, value);
  return endFrame(writer, FRAME_KIND.announcement, MAX_HANDSHAKE_BYTES);
}

export function decodeAnnouncement(body: Uint8Array): Decoded<Announcement> {
  return decodeAll(body, (reader) => announcement.read(reader));
}
