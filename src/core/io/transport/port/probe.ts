import type { TcpEndpoint } from '../../../base/endpoint.js';
import type { Scheduler } from '../../platform/ports/index.js';
import { connectTls } from '../tls/tls-connect.js';
import { authenticate } from '../tls/tls-context.js';

/** The kernel accepts a connection at once, but an overloaded node may need long for its handshake. */
const HANDSHAKE_MS = 20_000;

/**
 * Whether the other end presents an omnikv certificate, of any cluster and any authority. That
 * proves nothing about its holder, so the answer may only be a reason to do nothing (M21).
 */
export function presentsCertificate(
  endpoint: TcpEndpoint,
  scheduler: Scheduler,
  connectTimeoutMs: number,
): Promise<boolean> {
  return new Promise((resolve) => {
    const finish = (isPresented: boolean): void => {
      resolve(isPresented);
      timer.cancel();
      abort();
    };
    const onAddress = (_: string, isConnected: boolean): void => {
      if (!isConnected) return;
      timer.cancel();
      timer = scheduler.after(HANDSHAKE_MS, () => finish(false));
    };
    let timer = scheduler.after(connectTimeoutMs, () => finish(false));
    const abort = connectTls(
      { endpoint, scheduler, onAddress },
      {},
      {
        onFailed: () => finish(false),
        onSecure: (socket) => {
          const found = authenticate(socket, '');
          socket.destroy();
          finish(!('problem' in found) || !['missing', 'unnamed'].includes(found.problem));
        },
      },
    );
  });
}
