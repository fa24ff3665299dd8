/**
 * Polls a cluster's status repeatedly over persistent connections, without locking or writing. An
 * unresponsive node delays a poll by at most a few seconds.
 */

import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import { fullOverviewOf, type FullOverview } from '../findings/readings/full-overview.ts';
import { describeAnswers, type ClusterStatus } from '../../../core/admin/status/cluster-status.ts';
import { NodeContact, pauseAfter } from '../../../core/admin/nodes/node-contact.ts';
import type { ManagedCluster } from '../../../core/admin/nodes/managed-cluster.ts';

export interface WatchOptions {
  /** Returns the time until the next poll. It is called after each poll. */
  readonly intervalMs: () => number;
  /** If undefined, polling continues until `signal` is aborted. */
  readonly durationMs: number | undefined;
  /** Aborting has the same effect as reaching the end of `durationMs`. */
  readonly signal?: AbortSignal;
  /** Receives each sample. Its `atMs` is the time since polling began. */
  readonly onSample: (sample: ClusterSample) => void;
}

/** The result of one poll. */
export interface ClusterSample {
  readonly status: ClusterStatus;
  readonly overview: FullOverview;
  readonly atMs: number;
}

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
  using contact = new NodeContact(cluster);
  for (let pollAtMs = 0; ;) {
    const askedMs = elapsed();
    const status = await describeAnswers(cluster, await contact.poll());
    const sample = { status, overview: fullOverviewOf(status), atMs: elapsed() };
    onSample(sample);
    pollAtMs = Math.max(pollAtMs + intervalMs(), elapsed() + pauseAfter(elapsed() - askedMs));
    if (pollAtMs >= durationMs) {
      await pause(Math.max(durationMs - elapsed(), 0));
      return sample;
    }
    await pause(pollAtMs - elapsed());
    if (signal?.aborted === true) return sample;
  }
}
