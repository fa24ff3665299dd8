/**
 * The owner's side of snapshots in a test cluster: it takes, serves and installs them.
 *
 * A snapshot is the plain list of all entries below its index. Taking, copying and checking one
 * takes time, during which either side may crash, lose its link or remove the file.
 */

import type { Configuration } from '../../src/core/base/membership.ts';
import type { SnapshotInfo, SnapshotOffer } from '../../src/core/log/omnipaxos/model/messages.ts';
import type { EventQueue } from '../../src/lab/simulator/base/event-queue.ts';
import type { Prng } from '../../src/lab/simulator/base/prng.ts';
import { crc32 } from '../../src/core/base/codec/checksum.ts';
import type { ClusterNode } from './cluster-node.ts';

export function snapshotInfo(content: readonly string[]): SnapshotInfo {
  const bytes = Buffer.from(JSON.stringify(content));
  const file = { layout: 1, digest: crc32(bytes), chunkCount: 1, sizeBytes: bytes.length };
  return { snapshotIdx: content.length, ...file };
}

interface SnapshotsOptions {
  readonly events: EventQueue;
  readonly prng: Prng;
  /** Returns undefined if the source is permanently lost or unreachable. */
  readonly source: (pid: number, reader: number) => ClusterNode | undefined;
  /** Returns the configuration of the last effective stop sign, as a state machine remembers it. */
  readonly configurationIn?: (content: readonly string[]) => Configuration | undefined;
}

export class Snapshots {
  /** The maximum time for taking or copying a snapshot. */
  maxDelayMs = 20;
  installedCount = 0;
  /**
   * How many snapshots were installed below the end of a log, so that later accepted entries stayed
   * (X4).
   */
  keptSuffixCount = 0;
  readonly #options: SnapshotsOptions;
  readonly #copying = new Map<ClusterNode, number>();

  constructor(options: SnapshotsOptions) {
    this.#options = options;
  }

  /**
   * Takes a snapshot of all that is decided at `node`. Its log keeps `tailCount` of the covered
   * entries.
   */
  take(node: ClusterNode, tailCount = 0): void {
    const snapshotIdx = node.omniPaxos.getDecidedIdx();
    if (!node.isRunning || snapshotIdx <= node.storage.state().snapshotIdx) return;
    const content = node.storage.visible.log.slice(0, snapshotIdx);
    this.#later(node, () => {
      if (snapshotIdx <= node.storage.state().snapshotIdx) return;
      node.disk.snapshots.set(snapshotIdx, content);
      const compactedIdx = Math.max(0, snapshotIdx - tailCount);
      node.input(() => node.omniPaxos.compact(snapshotInfo(content), compactedIdx));
      removeOld(node);
    });
  }

  /** A node fetches one snapshot at a time. */
  fetch(node: ClusterNode, from: number, offer: SnapshotOffer): void {
    if (this.#copying.get(node) === node.incarnation) return;
    this.#copying.set(node, node.incarnation);
    this.#later(node, () => {
      this.#copying.delete(node);
      const source = this.#options.source(from, node.pid);
      const content = source?.disk.snapshots.get(offer.snapshot.snapshotIdx);
      if (content === undefined) return;
      node.disk.snapshots.set(offer.snapshot.snapshotIdx, content);
      const configuration = this.#options.configurationIn?.(content);
      this.#later(node, () => this.#install(node, { from, offer, configuration }));
    });
  }

  #install(
    node: ClusterNode,
    fetched: { from: number; offer: SnapshotOffer; configuration: Configuration | undefined },
  ): void {
    const { from, offer, configuration } = fetched;
    const acceptedIdx = node.omniPaxos.getAcceptedIdx();
    node.input(() => {
      if (!node.omniPaxos.installSnapshot(from, offer, configuration)) return;
      this.installedCount += 1;
      if (acceptedIdx > offer.snapshot.snapshotIdx) this.keptSuffixCount += 1;
    });
    removeOld(node);
  }

  #later(node: ClusterNode, run: () => void): void {
    const { incarnation } = node;
    const { events, prng } = this.#options;
    events.after(prng.int(100, this.maxDelayMs * 1_000), () => {
      if (node.incarnation !== incarnation) return;
      if (node.isRunning) run();
      // The node is paused or has crashed. After a crash it restarts as a new process.
      else this.#later(node, run);
    });
  }
}

/** Keeps the snapshot that the log on disk names, and any that it may name soon. */
function removeOld({ disk }: ClusterNode): void {
  for (const snapshotIdx of disk.snapshots.keys()) {
    if (snapshotIdx < disk.durable.snapshotIdx) disk.snapshots.delete(snapshotIdx);
  }
}
