/** Sends one request to a `PskService`, over a TLS connection that a shared key authenticates. */

import type { TLSSocket } from 'node:tls';

import { formatEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import {
  MAX_PSK_FRAME_BYTES,
  NETWORK_HANDSHAKE_TIMEOUT_MS,
  PSK_TIMEOUT_MS,
} from '../../../core/base/limits.ts';
import type { Scheduler } from '../../../core/base/platform/ports/index.ts';
import { FRAME_KIND } from '../../../core/log/wire/frame.ts';
import { decodePskReply, encodePskRequest } from './psk-codec.ts';
import { FrameSocket } from '../../../core/transport/frame-socket.ts';
import { systemResolver } from '../tls/system-resolver.ts';
import type { TcpConnectOptions } from '../tls/tcp-connect.ts';
import { connectTls, describeTlsError, isNotTls } from '../tls/tls-connect.ts';
import { contextOptions, loadTls } from '../tls/tls-context.ts';

/** OpenSSL uses a key from Node's callback only with a cipher suite whose hash is SHA-256. */
const CIPHERS = 'TLS_AES_128_GCM_SHA256';
const REJECTED = 'the invitation or token is wrong, used, expired, or from another cluster';

export interface PskCall {
  readonly endpoint: TcpEndpoint;
  /** Up to 128 ASCII characters. The name is sent unencrypted, so it must not be secret. */
  readonly name: string;
  /** 16 to 64 secret bytes. */
  readonly key: Uint8Array;
  readonly request: Uint8Array;
  readonly scheduler: Scheduler;
  /** The limit for connecting, and then the limit for the response. Default: 5 s and 30 s. */
  readonly timeoutMs?: number;
}

/**
 * Rejects with the service's own error, with `OMNIKV_CERTIFICATE` if the other end does not share
 * the key, with `OMNIKV_PROTOCOL` if its response is malformed, or with `OMNIKV_UNREACHABLE`. After
 * the last two, the service may have handled the request.
 */
export async function callWithPsk(call: PskCall): Promise<Uint8Array> {
  const request = encodePskRequest(call.request);
  let wrongAddress: string | undefined;
  try {
    const socket = await connect(call, (address, isConnected) => {
      if (isConnected) wrongAddress = address;
    });
    // Any server can finish a handshake by presenting a certificate instead of proving the key.
    if (!socket.isSessionReused()) {
      socket.end(() => socket.destroy());
      throw failure(call, 'OMNIKV_CERTIFICATE', REJECTED);
    }
    wrongAddress = undefined;
    return await exchange(call, socket, request);
  } finally {
    // Several nodes share a key, so even a response does not show that the address is current.
    systemResolver().refresh(call.endpoint.host, wrongAddress);
  }
}

function connect(call: PskCall, onAddress: TcpConnectOptions['onAddress']): Promise<TLSSocket> {
  const { endpoint, scheduler, timeoutMs = NETWORK_HANDSHAKE_TIMEOUT_MS } = call;
  const tls = {
    secureContext: loadTls().createSecureContext({
      ...contextOptions(undefined),
      ciphers: CIPHERS,
    }),
    pskCallback: () => ({ identity: call.name, psk: call.key }),
  };
  return new Promise((resolve, reject) => {
    const timer = scheduler.after(timeoutMs, () => {
      cancel();
      reject(failure(call, 'OMNIKV_UNREACHABLE', `no answer within ${timeoutMs} ms`));
    });
    const cancel = connectTls({ endpoint, scheduler, onAddress }, tls, {
      onSecure(socket) {
        timer.cancel();
        resolve(socket);
      },
      onFailed(error) {
        timer.cancel();
        const isRejected = !isNotTls(error) && error.code?.startsWith('ERR_SSL_') === true;
        if (isRejected) reject(failure(call, 'OMNIKV_CERTIFICATE', REJECTED));
        else reject(failure(call, 'OMNIKV_UNREACHABLE', describeTlsError(error)));
      },
    });
  });
}

function exchange(call: PskCall, socket: TLSSocket, request: Uint8Array): Promise<Uint8Array> {
  const { scheduler, timeoutMs = PSK_TIMEOUT_MS } = call;
  const frames = new FrameSocket(socket, {
    maxBodyBytes: MAX_PSK_FRAME_BYTES,
    maxSendBufferBytes: request.length,
    scheduler,
  });
  return new Promise((resolve, reject) => {
    const finish = (result: Uint8Array | OmnikvError): void => {
      timer.cancel();
      frames.close({ kind: 'closedHere' });
      if (result instanceof OmnikvError) reject(result);
      else resolve(result);
    };
    const timer = scheduler.after(timeoutMs, () => {
      finish(failure(call, 'OMNIKV_UNREACHABLE', `no response within ${timeoutMs} ms`));
    });
    frames.setHandlers({
      onFrame(kind, body) {
        const reply = kind === FRAME_KIND.pskReply ? decodePskReply(body) : undefined;
        finish(
          reply?.ok === true
            ? reply.value
            : failure(call, 'OMNIKV_PROTOCOL', 'its response is malformed'),
        );
      },
      onClose: () => finish(failure(call, 'OMNIKV_UNREACHABLE', 'it closed the connection')),
    });
    frames.send(request);
  });
}

function failure({ endpoint }: PskCall, code: OmnikvError['code'], reason: string): OmnikvError {
  return new OmnikvError(code, `the request to ${formatEndpoint(endpoint)} failed: ${reason}`);
}
