/** The gateway's way to the cluster, with the retry policy that all its requests share. */

import { Client } from '../../../../core/client/client.ts';
import type { Request, ResponseTo, SendOptions } from '../../../../core/client/index.ts';
import { LargeBatches } from '../../client/large-batches.ts';
import type { Settle } from '../../../../core/client/exchanges/exchange.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../../core/base/limits.ts';
import type { Clock, Random, Scheduler } from '../../../../core/base/platform/ports/index.ts';

/**
 * A request that certainly had no effect fails at the deadline. A write that may have had one is
 * repeated under its session and sequence number until the cluster answers, because a Redis client
 * takes every error to mean that nothing happened (G5).
 */
export const SEND_OPTIONS: SendOptions = {
  deadlineMs: DEFAULT_COMMAND_TIMEOUT_MS,
  attemptMs: 2_000,
  isPersistent: true,
  awaitsOutcome: true,
  isTransfer: true,
};

export interface ClusterPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
}

/** Says when many callers share fuller batches. See `crowds.ts`. */
export interface CrowdPolicy {
  /** Whether the gateway and all nodes share a host. This may read files. */
  readonly isOneHost: () => boolean;
  /** The number of runs from which a batch is a crowd's. Default: 8. */
  readonly minRuns?: number;
}

export class Cluster {
  readonly ports: ClusterPorts;
  readonly crowdPolicy: CrowdPolicy | undefined;
  readonly #client: Client;

  constructor(client: Client, ports: ClusterPorts, crowdPolicy?: CrowdPolicy) {
    this.ports = ports;
    this.crowdPolicy = crowdPolicy;
    this.#client = new Client(new LargeBatches(client.sender, () => ports.random.fraction()));
  }

  send<R extends Request>(request: R, options = SEND_OPTIONS): Promise<ResponseTo<R>> {
    return this.#client.send(request, options);
  }

  /** Like `send`, with callbacks. One of them may be called before this returns. */
  submit<R extends Request>(
    request: R,
    settle: Settle<ResponseTo<R>>,
    options = SEND_OPTIONS,
  ): void {
    this.#client.sender.send(request, options, settle);
  }
}
