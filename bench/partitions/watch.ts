/** Polls every node for its leadership and its decided index. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster, NodeView } from './cluster.ts';
import type { Sample } from './windows.ts';

const POLL_MS = 40;

export class Watch {
  readonly samples: Sample[] = [];
  readonly #cluster: Cluster;
  readonly #nowMs: () => number;
  readonly #done: Promise<void>;
  #isRunning = true;

  constructor(cluster: Cluster, nowMs: () => number) {
    this.#cluster = cluster;
    this.#nowMs = nowMs;
    this.#done = this.#watch();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#done;
  }

  /** Waits until a node leads, and returns it. */
  async leader(deadlineMs: number): Promise<number> {
    const endMs = performance.now() + deadlineMs;
    while (performance.now() < endMs) {
      const views = await viewsOf(this.#cluster);
      const leading = views.filter(({ isLeading }) => isLeading);
      if (leading.length === 1 && leading[0] !== undefined) return leading[0].node;
      await sleep(POLL_MS);
    }
    throw new Error('no node leads');
  }

  async #watch(): Promise<void> {
    while (this.#isRunning) {
      const askedMs = this.#nowMs();
      const views = await viewsOf(this.#cluster);
      // The sample gets the time of the last response, so that nothing is dated before it was
      // observed.
      this.samples.push({ askedMs, atMs: this.#nowMs(), views });
      await sleep(POLL_MS);
    }
  }
}

export async function viewsOf(cluster: Cluster): Promise<readonly NodeView[]> {
  const views = await Promise.all(cluster.nodes.map((node) => cluster.view(node)));
  return views.filter((view) => view !== undefined);
}
