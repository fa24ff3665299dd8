/**
 * Dials a node at its own address and, if that does not work soon, also through another node (N30).
 * The first connection that opens is used.
 */

import { formatEndpoint, type TcpEndpoint } from '../base/endpoint.ts';
import { dial, type DialFailure, type DialHandlers, type DialOptions } from './dial.ts';

/** A direct dial that takes longer may be facing a firewall. */
const HEAD_START_MS = 100;

type Way = 'direct' | 'forwarded';

export interface Detour {
  /** An address at which any node of the cluster may answer. */
  readonly forwarder: TcpEndpoint;
  onOpen(way: Way): void;
}

/** Has the contract of `dial`. */
export function dialOrForward(
  options: DialOptions,
  detour: Detour,
  handlers: DialHandlers,
): () => void {
  const failures: Partial<Record<Way, DialFailure>> = {};
  const pending = new Map<Way, () => void>();
  const cancel = (): void => {
    timer.cancel();
    for (const cancelDial of pending.values()) cancelDial();
    pending.clear();
  };
  const start = (way: Way, changes: Partial<DialOptions>): void => {
    if (pending.has(way) || way in failures) return;
    const cancelDial = dial(
      { ...options, ...changes },
      {
        onOpen(socket, server) {
          pending.delete(way);
          cancel();
          detour.onOpen(way);
          handlers.onOpen(socket, server);
        },
        onFailed(failure) {
          pending.delete(way);
          failures[way] = failure;
          // A rejection comes from the node itself, so the other way would lead to the same.
          if (failure.kind !== 'rejected') forward();
          if (failure.kind !== 'rejected' && pending.size > 0) return;
          cancel();
          handlers.onFailed(failure.kind === 'rejected' ? failure : bothFailed(failures, detour));
        },
      },
    );
    pending.set(way, cancelDial);
  };
  const forward = (): void => {
    start('forwarded', { endpoint: detour.forwarder, isForwarded: true });
  };
  const timer = options.scheduler.after(HEAD_START_MS, forward);
  start('direct', {});
  return cancel;
}

function bothFailed(
  { direct, forwarded }: Partial<Record<Way, DialFailure>>,
  { forwarder }: Detour,
): DialFailure {
  const detail = `${direct!.detail}; through ${formatEndpoint(forwarder)}: ${forwarded!.detail}`;
  return { ...direct!, detail };
}
