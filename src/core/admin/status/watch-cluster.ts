/**
 * Asks a running cluster for its status again and again, over connections that stay open.
 *
 * Takes no lock and changes nothing. A node that does not answer delays a poll for a second at
 * most.
 */

import { nowMs, sleep } from '../../platform/node/real-time.js';
import { overviewOf, type ClusterOverview } from './cluster-overview.js';
import { describeAnswers, type ClusterStatus } from './cluster-status.js';
import { NodeContact, pauseAfter } from '../nodes/node-contact.js';
import type { ManagedCluster } from '../nodes/managed-cluster.js';

export interface WatchOptions {
  /** The time between two polls; called after each. */
  readonly intervalMs: () => number;
  /** Undefined: until the process ends. */
  readonly durationMs: number | undefined;
  /** Ends it as the end of the time would. */
  readonly signal?: AbortSignal;
  /** `atMs` counts from the start. */
  readonly onSample: (sample: ClusterSample) => void;
}

/** The result of one poll. */
export interface ClusterSample {
  readonly status: ClusterStatus;
  readonly overview: ClusterOverview;
  readonly atMs: number;
}

const MAX_ASK_MS = 1_000;

/** Resolves with the last sample when the time is over; polls at least once. */
export async function watchCluster(
  cluster: ManagedCluster,
  options: WatchOptions,
): Promise<ClusterSample> {
  const { intervalMs, durationMs = Number.POSITIVE_INFINITY, signal, onSample } = options;
  const pause = async (ms: number) => {
    await sleep(ms, signal).catch(() => undefined);
  };
  const startedMs = nowMs();
  const elapsed = () => nowMs() - startedMs;
  const contact = new NodeContact(cluster);
  try {
    for (let pollAtMs = 0; ;) {
      const askedMs = elapsed();
      const status = await describeAnswers(cluster, await contact.ask(cluster.pids, MAX_ASK_MS));
      const sample = { status, overview: overviewOf(status), atMs: elapsed() };
      onSample(sample);
      pollAtMs = Math.max(pollAtMs + intervalMs(), elapsed() + pauseAfter(elapsed() - askedMs));
      if (pollAtMs >= durationMs) {
        await pause(Math.max(durationMs - elapsed(), 0));
        return sample;
      }
      await pause(pollAtMs - elapsed());
      if (signal?.aborted === true) return sample;
    }
  } finally {
    contact.close();
  }
}
