/**
 * Asks a running cluster for its status again and again, over connections that stay open.
 *
 * Takes no lock and changes nothing. A node that does not answer holds a look up for a second at
 * most.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { overviewOf, type ClusterOverview } from './cluster-overview.js';
import { describeAnswers, type ClusterStatus } from './cluster-status.js';
import { NodeContact, pauseAfter } from '../nodes/node-contact.js';
import type { ManagedCluster } from '../nodes/managed-cluster.js';

export interface WatchOptions {
  /** From one look to the next; asked after each. */
  readonly intervalMs: () => number;
  /** Undefined: until the process ends. */
  readonly durationMs: number | undefined;
  /** Ends it as the end of the time would. */
  readonly signal?: AbortSignal;
  /** `atMs` counts from the start. */
  readonly onLook: (look: ClusterSample) => void;
}

/** What one look at a cluster gave. */
export interface ClusterSample {
  readonly status: ClusterStatus;
  readonly picture: ClusterOverview;
  readonly atMs: number;
}

const MAX_ASK_MS = 1_000;

/** Resolves with the last look when the time is over; looks at least once. */
export async function watchCluster(
  cluster: ManagedCluster,
  options: WatchOptions,
): Promise<ClusterSample> {
  const { intervalMs, durationMs = Number.POSITIVE_INFINITY, signal, onLook } = options;
  const pause = async (ms: number) => {
    await sleep(ms, undefined, { signal }).catch(() => undefined);
  };
  const startedMs = performance.now();
  const elapsed = () => performance.now() - startedMs;
  const contact = new NodeContact(cluster);
  try {
    for (let lookMs = 0; ;) {
      const askedMs = elapsed();
      const status = await describeAnswers(cluster, await contact.ask(cluster.pids, MAX_ASK_MS));
      const look = { status, picture: overviewOf(status), atMs: elapsed() };
      onLook(look);
      lookMs = Math.max(lookMs + intervalMs(), elapsed() + pauseAfter(elapsed() - askedMs));
      if (lookMs >= durationMs) {
        await pause(Math.max(durationMs - elapsed(), 0));
        return look;
      }
      await pause(lookMs - elapsed());
      if (signal?.aborted === true) return look;
    }
  } finally {
    contact.close();
  }
}
