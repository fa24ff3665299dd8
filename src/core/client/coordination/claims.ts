/**
 * The locks of one client handle. A claim is one caller's attempt to get and hold a lock, and its
 * ticket is its place in the lock's queue on the cluster. Like `CallbackClient`, it uses callbacks
 * and injected time only.
 */

import { OmnikvError } from '../../base/errors.ts';
import type { Sender } from '../client.ts';
import { AbortWatch } from '../dispatch/abort-watch.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import { closedError } from '../dispatch/dispatcher.ts';
import { Alarm } from './alarm.ts';
import { Claim, type ClaimContext, type ClaimHandlers, type ClaimRequest } from './claim.ts';
import { Releases } from './releases.ts';
import { Renewals } from './renewals.ts';

/** `close` waits this long for its releases. A ticket that remains expires by its TTL. */
const CLOSE_TIMEOUT_MS = 2_000;

export class Claims {
  readonly #context: ClaimContext;
  readonly #claims = new Set<Claim>();
  readonly #aborts = new AbortWatch<Claim>((claim, signal) => claim.cancel(abortedWait(signal)));
  #isClosed = false;

  constructor(sender: Sender, ports: ClientPorts) {
    this.#context = {
      sender,
      ports,
      renewals: new Renewals(sender, ports),
      releases: new Releases(sender),
      finished: (claim) => this.#claims.delete(claim),
    };
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * `signal` ends the wait, and has no effect once the lock is held. If the claim cannot start,
   * `failed` is called before this returns, and the result may be undefined.
   */
  open(request: ClaimRequest, handlers: ClaimHandlers, signal?: AbortSignal): Claim | undefined {
    if (this.#isClosed || signal?.aborted === true) {
      handlers.failed(this.#isClosed ? closedError() : abortedWait(signal!));
      return undefined;
    }
    const endWait = (): void => {
      if (signal !== undefined) this.#aborts.remove(claim, signal);
    };
    const claim = new Claim(this.#context, request, {
      held: (ticket, fence) => {
        endWait();
        handlers.held(ticket, fence);
      },
      busy: () => {
        endWait();
        handlers.busy();
      },
      failed: (error) => {
        endWait();
        handlers.failed(error);
      },
      lost: (error) => handlers.lost(error),
    });
    this.#claims.add(claim);
    if (signal !== undefined) this.#aborts.add(claim, signal);
    claim.start();
    return claim;
  }

  /** Ends all claims and releases their tickets. Without claims, `done` is called at once. */
  close(done: () => void): void {
    this.#isClosed = true;
    const claims = [...this.#claims];
    if (claims.length === 0) {
      done();
      return;
    }
    let openCount = claims.length;
    const timeout = new Alarm(this.#context.ports, () => {
      openCount = Infinity;
      done();
    });
    timeout.setAfter(CLOSE_TIMEOUT_MS);
    for (const claim of claims) {
      claim.cancel(closedError());
      claim.release(() => {
        openCount -= 1;
        if (openCount > 0) return;
        timeout.clear();
        done();
      });
    }
  }
}

function abortedWait(signal: AbortSignal): OmnikvError {
  const cause: unknown = signal.reason;
  return new OmnikvError('OMNIKV_ABORTED', 'the wait for the lock was aborted', { cause });
}
