import type { TcpEndpoint } from '../../../core/base/endpoint.ts';
import type { Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import type { HostResolver } from '../tls/host-resolver.ts';
import type { TcpConnectOptions } from '../tls/tcp-connect.ts';
import { connectTls } from '../tls/tls-connect.ts';
import { authenticate } from '../tls/tls-context.ts';

/** The kernel accepts a connection at once, but an overloaded node may need long for its handshake. */
const HANDSHAKE_MS = 20_000;
/** A slow name server says nothing about the host, so the time to connect begins after the lookup. */
const LOOKUP_MS = 10_000;
/** A live node drops a handshake that was too slow or found its queue full. So does a proxy without a backend. */
const ATTEMPTS = 3;
const RETRY_MS = 100;
/** A timeout passes in steps, so that a suspension of this process uses up only one of them. */
const STEP_MS = 250;

/**
 * `refused` means that a host or a firewall has rejected the connection. `accepted` means that no
 * handshake has followed it, as with a frozen node or a proxy without a backend.
 */
export type ProbeResult = 'certificate' | 'refused' | 'accepted' | 'nothing';

/**
 * Finds out whether the other end presents an omnikv certificate, of any cluster and any
 * authority. That proves nothing about its holder, so the answer may only be a reason to do nothing (M21).
 */
export async function probeAddress(
  endpoint: TcpEndpoint,
  scheduler: Scheduler,
  connectTimeoutMs: number,
  resolver?: HostResolver,
): Promise<ProbeResult> {
  for (let attempt = 1; ; attempt++) {
    const result = await probeOnce({ endpoint, scheduler, resolver }, connectTimeoutMs);
    if (result !== 'dropped') return result;
    if (attempt === ATTEMPTS) return 'accepted';
    await new Promise<void>((resolve) => scheduler.after(RETRY_MS, resolve));
  }
}

function probeOnce(
  target: TcpConnectOptions,
  connectTimeoutMs: number,
): Promise<ProbeResult | 'dropped'> {
  const { scheduler } = target;
  return new Promise((resolve) => {
    const finish = (result: ProbeResult | 'dropped'): void => {
      resolve(result);
      timer.cancel();
      abort();
    };
    const giveUpAfter = (delayMs: number): Timer => {
      const own = scheduler.after(Math.min(delayMs, STEP_MS), () => {
        if (delayMs > STEP_MS) {
          timer = giveUpAfter(delayMs - STEP_MS);
          return;
        }
        // A busy process runs its timers before it sees that the next stage has begun.
        scheduler.defer(() => {
          if (timer === own) finish(hasConnected ? 'accepted' : 'nothing');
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
      { ...target, onAddress },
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
