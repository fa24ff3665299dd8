/**
 * A service for callers that have no certificate yet, but share a secret with the node. The secret
 * is the pre-shared key (PSK) of a TLS 1.3 connection, so both ends prove that they know it and it
 * is never sent. The connection carries one request and one response.
 */

import type { Socket } from 'node:net';

import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_PSK_FRAME_BYTES } from '../../../core/base/limits.ts';
import type { Logger, Scheduler } from '../../../core/base/platform/ports/index.ts';
import { FRAME_KIND } from '../../../core/log/wire/frame.ts';
import { encodePskReply } from './psk-codec.ts';
import { FrameSocket } from '../../../core/transport/frame-socket.ts';
import { remoteHostOf } from '../../../core/transport/remote-host.ts';

export interface PskService {
  /**
   * Returns the key for a name, or undefined if this service does not know the name. The caller has
   * proved nothing yet, so this must be fast and have no effect.
   */
  keyOf(name: string): Uint8Array | undefined;
  /**
   * Answers a caller that has proved the key. If this rejects with an `OmnikvError`, the caller
   * gets its code, message and suggestions. `address` is the caller's IP address.
   */
  handle(name: string, request: Uint8Array, address: string): Promise<Uint8Array>;
}

export interface PskRequestOptions {
  readonly name: string;
  readonly service: Pick<PskService, 'handle'>;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Answers one request and closes the connection. Any other frame closes it at once. */
export function servePskRequest(socket: Socket, options: PskRequestOptions): void {
  const frames = new FrameSocket(socket, {
    maxBodyBytes: MAX_PSK_FRAME_BYTES,
    maxSendBufferBytes: 2 * MAX_PSK_FRAME_BYTES,
    scheduler: options.scheduler,
  });
  const address = remoteHostOf(socket);
  let hasRequest = false;
  frames.setHandlers({
    onFrame(kind, body) {
      if (hasRequest || kind !== FRAME_KIND.pskRequest) {
        frames.close({ kind: 'protocolError', detail: `a frame of kind ${kind} under a PSK` });
        return;
      }
      hasRequest = true;
      void replyTo(body, address, options).then((reply) => {
        frames.send(reply);
        frames.closeAfterFlush({ kind: 'closedHere' });
      });
    },
    onClose: () => undefined,
  });
}

async function replyTo(
  request: Uint8Array,
  address: string,
  { name, service, logger }: PskRequestOptions,
): Promise<Uint8Array> {
  try {
    return encodePskReply(await service.handle(name, request, address));
  } catch (error) {
    if (error instanceof OmnikvError) return encodePskReply(error);
    // The message of an unexpected error could quote a secret, so only its type is reported.
    const message = `the node could not answer (${error instanceof Error ? error.name : 'error'})`;
    logger.error('psk-request-failed', { reason: message });
    return encodePskReply(new OmnikvError('OMNIKV_INTERNAL', message));
  }
}
