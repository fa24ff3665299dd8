/** A push message, which is encoded once for all its receivers. */

import { Buffer } from 'node:buffer';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { ProtocolVersion, Reply } from '../../engine/model/reply.ts';
import { encodeReply } from './encode-reply.ts';

/** Bytes that wait in the reply queues of one or more connections. */
export interface SharedBytes {
  readonly buffer: Uint8Array;
  holderCount: number;
}

/** A smaller message is copied for each receiver, so that it shares a write with its neighbours. */
const MIN_SHARED_BYTES = 16 * 1024;

export class Push {
  readonly #items: readonly Reply[];
  #resp2: ByteString | SharedBytes | undefined;
  #resp3: ByteString | SharedBytes | undefined;

  constructor(items: readonly Reply[]) {
    this.#items = items;
  }

  encodedFor(protocol: ProtocolVersion): ByteString | SharedBytes {
    return protocol === 2 ? (this.#resp2 ??= this.#encode(2)) : (this.#resp3 ??= this.#encode(3));
  }

  #encode(protocol: ProtocolVersion): ByteString | SharedBytes {
    const bytes = encodeReply({ kind: 'push', items: this.#items }, protocol);
    if (bytes.length < MIN_SHARED_BYTES) return bytes;
    return { buffer: Buffer.from(bytes, 'latin1'), holderCount: 0 };
  }
}
