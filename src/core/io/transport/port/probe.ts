import type { TcpEndpoint } from '../../../base/endpoint.js';
import type { Scheduler, Timer } from '../../platform/ports/index.js';
import { connectTls } from '../tls/tls-connect.js';
import { authenticate } from '../tls/tls-context.js';

/** The kernel accepts a connection at once, but an overloaded node may need long for its handshake. */
const HANDSHAKE_MS = 20_000;
/** A slow name server says nothing about the host, so the time to connect begins after the lookup. */
const LOOKUP_MS = 10_000;
/** A live node drops a handshake that was too slow or found its queue full. So does a proxy without a backend. */
const ATTEMPTS = 3;
const RETRY_MS = 100;

/** `refused` means that a host or a firewall has rejected the connection. */
export type ProbeResult = 'certificate' | 'refused' | 'nothing';

/**
 * Finds out whether the other end presents an omnikv certificate, of any cluster and any
 * authority. That proves nothing about its holder, so the answer may only be a reason to do nothing (M21).
 */
export async function probeAddress(
  endpoint: TcpEndpoint,
  scheduler: Scheduler,
  connectTimeoutMs: number,
): Promise<ProbeResult> {
  for (let attempt = 1; ; attempt++) {
    const result = await probeOnce(endpoint, scheduler, connectTimeoutMs);
    if (result !== 'dropped') return result;
    if (attempt === ATTEMPTS) return 'nothing';
    await new Promise<void>((resolve) => scheduler.after(RETRY_MS, resolve));
  }
}

function probeOnce(
  endpoint: TcpEndpoint,
  scheduler: Scheduler,
  connectTimeoutMs: number,
): Promise<ProbeResult | 'dropped'> {
  return new Promise((resolve) => {
    const finish = (result: ProbeResult | 'dropped'): void => {
      resolve(result);
      timer.cancel();
      abort();
    };
    const giveUpAfter = (delayMs: number): Timer => {
      const own = scheduler.after(delayMs, () => {
        // A busy process runs its timers before it sees that the next stage has begun.
        scheduler.defer(() => {
          if (timer === own) finish('nothing');
        });
      });
      return own;
    };
    let hasAddress = false;
    let hasConnected = false;
    let timer = giveUpAfter(LOOKUP_MS);
    const onAddress = (_: string, isConnected: boolean): void => {
      // A host that drops packets gets a new attempt four times a second, and all share one timeout.
      if (hasAddress && !isConnected) return;
      hasAddress = true;
      hasConnected = isConnected;
      timer.cancel();
      timer = giveUpAfter(hasConnected ? HANDSHAKE_MS : connectTimeoutMs);
    };
    const abort = connectTls(
      { endpoint, scheduler, onAddress },
      {},
      {
        onFailed: ({ code }) => {
          if (hasConnected) finish('dropped');
          else finish(code === 'ECONNREFUSED' ? 'refused' : 'nothing');
        },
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
