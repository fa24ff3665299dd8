import type { TcpEndpoint } from '../../../base/endpoint.js';
import type { Scheduler } from '../../platform/ports/index.js';
import { connectTls } from '../tls/tls-connect.js';
import { authenticate } from '../tls/tls-context.js';

/** The kernel accepts a connection at once, but an overloaded node may need long for its handshake. */
const HANDSHAKE_MS = 20_000;

/** `refused` means that a host or a firewall has rejected the connection. */
export type ProbeResult = 'certificate' | 'refused' | 'nothing';

/**
 * Finds out whether the other end presents an omnikv certificate, of any cluster and any
 * authority. That proves nothing about its holder, so the answer may only be a reason to do nothing (M21).
 */
export function probeAddress(
  endpoint: TcpEndpoint,
  scheduler: Scheduler,
  connectTimeoutMs: number,
): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const finish = (result: ProbeResult): void => {
      resolve(result);
      timer.cancel();
      abort();
    };
    let hasConnected = false;
    const onAddress = (_: string, isConnected: boolean): void => {
      if (!isConnected) return;
      hasConnected = true;
      timer.cancel();
      timer = scheduler.after(HANDSHAKE_MS, () => finish('nothing'));
    };
    let timer = scheduler.after(connectTimeoutMs, () => {
      // A busy process runs its timers before it sees that the socket has connected.
      scheduler.defer(() => {
        if (!hasConnected) finish('nothing');
      });
    });
    const abort = connectTls(
      { endpoint, scheduler, onAddress },
      {},
      {
        onFailed: ({ code }) => finish(code === 'ECONNREFUSED' ? 'refused' : 'nothing'),
        onSecure: (socket) => {
          const found = authenticate(socket, '');
          socket.destroy();
          const isForeign = 'problem' in found && ['missing', 'unnamed'].includes(found.problem);
          finish(isForeign ? 'nothing' : 'certificate');
        },
      },
    );
  });
}
