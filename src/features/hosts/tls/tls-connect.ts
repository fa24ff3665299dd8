/** Opens a TLS 1.3 connection. The caller must then check who is at the other end. */

import type { Socket } from 'node:net';
import type { ConnectionOptions, SecureContext, TLSSocket } from 'node:tls';

import { isError } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { TcpConnect, type TcpConnectOptions } from './tcp-connect.ts';
import { contextOptions, loadTls } from './tls-context.ts';

export interface TlsConnectHandlers {
  /** The handshake is complete, but the other end is not authenticated yet. */
  onSecure(socket: TLSSocket): void;
  onFailed(error: NodeJS.ErrnoException): void;
}

/** Creating a context costs half as much as a handshake, so each is created once. */
const contexts = new WeakMap<Credentials, SecureContext>();

export function contextOf(credentials: Credentials): SecureContext {
  const context =
    contexts.get(credentials) ?? loadTls().createSecureContext(contextOptions(credentials));
  contexts.set(credentials, context);
  return context;
}

/**
 * Calls one handler once, and never synchronously. Returns a function that cancels the attempt, and
 * has no effect after a handler was called. The target may be a connection that is already open.
 */
export function connectTls(
  target: TcpConnectOptions | { readonly socket: Socket },
  tls: Pick<ConnectionOptions, 'secureContext' | 'pskCallback' | 'ALPNProtocols'>,
  handlers: TlsConnectHandlers,
): () => void {
  let pending: TLSSocket | undefined;
  const shakeHands = (raw: Socket): void => {
    // Certificates name nodes and not hosts, so the caller replaces Node's checks with its own.
    const checks = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
    const socket = loadTls().connect({ ...tls, ...checks, socket: raw });
    pending = socket;
    const fail = (error: Error): void => {
      if (pending === undefined) return;
      pending = undefined;
      socket.destroy();
      handlers.onFailed(error);
    };
    socket.on('error', fail);
    socket.once('close', () => fail(new Error('closed during the TLS handshake')));
    socket.once('secureConnect', () => {
      if (pending === undefined) return;
      pending = undefined;
      handlers.onSecure(socket);
    });
  };
  let tcp: TcpConnect | undefined;
  if ('socket' in target) shakeHands(target.socket);
  else {
    tcp = new TcpConnect(target, (result) => {
      if (isError(result)) handlers.onFailed(result);
      else shakeHands(result);
    });
  }
  return () => {
    tcp?.cancel();
    const socket = pending;
    pending = undefined;
    socket?.destroy();
  };
}

/** Whether the handshake failed because the other end answered with something other than TLS 1.3. */
export function isNotTls({ code }: NodeJS.ErrnoException): boolean {
  return /^ERR_SSL_.*(?:VERSION|PACKET_LENGTH|UNSUPPORTED_PROTOCOL)/.test(code ?? '');
}

/**
 * Describes an OpenSSL error by its code, because its message is a stack of source locations. Any
 * other error keeps its message.
 */
export function describeTlsError({ code, message }: NodeJS.ErrnoException): string {
  return code?.startsWith('ERR_SSL_') === true ? `the TLS handshake failed (${code})` : message;
}
