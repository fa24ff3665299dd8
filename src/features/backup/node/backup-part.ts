/**
 * The backup's part of a node: the reports about backups and archives, the node's side of a rescue,
 * and its retirement after a restore.
 */

import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { RequestHandlers, Sender } from '../../../core/node/server/client-service.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';
import type {
  NodeContext,
  NodePart,
  NodeSetup,
  StatusView,
} from '../../../core/node/server/node-feature.ts';
import { archivePredecessorsOf, predecessorsOf } from '../../../core/store/kv/predecessors.ts';
import type { NodeCondition } from '../../../core/store/wire/node-conditions.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import type { HostsPart } from '../../hosts/node/hosts-part.ts';
import type { RedisPart } from '../../redis/node/redis-part.ts';
import { OtherClusters } from '../succession/other-clusters.ts';
import { Retirement } from '../succession/retirement.ts';
import { ArchiverWatch } from './archiver-watch.ts';
import { BackupWatch } from './backup-watch.ts';
import { leaveIfRescued, RescueAgreement, watchForRescue } from './rescue-watch.ts';

/** A retired node must not even recover its log, which rewrites the last segment (D48). */
export function rejectIfRetired({ layout, pid, logger }: NodeSetup): void {
  new Retirement({ fileSystem: nodeFileSystem, layout, pid, logger });
}

export class BackupPart implements NodePart {
  readonly handlers: RequestHandlers;
  readonly #node: NodeContext;
  readonly #backups: BackupWatch;
  readonly #archiver: ArchiverWatch;
  readonly #agreement: RescueAgreement;
  /** Undefined if the node opens no port. */
  readonly #otherClusters: OtherClusters | undefined;

  constructor(node: NodeContext, hosts: HostsPart, redis: RedisPart) {
    const { pid, layout, stateMachine, storage } = node;
    const backups = new BackupWatch({
      path: layout.backupTimesFile(pid),
      stateMachine,
      kept: storage.keptLog.segments,
      wallMs: () => Date.now(),
    });
    this.#node = node;
    this.#backups = backups;
    this.#archiver = new ArchiverWatch(layout, node.process.archiver);
    this.#agreement = new RescueAgreement(node);
    if (hosts.network !== undefined) {
      this.#otherClusters = new OtherClusters(node, hosts, () => redis.gatewayCount);
      hosts.sharePortWith(this.#otherClusters);
    }
    // The response does not wait until the report is saved.
    const receive = (body: Parameters<BackupWatch['receive']>[0], sender: Sender): void =>
      void backups.receive(body, sender.connection, sender.credential);
    this.handlers = {
      backupStored: receive,
      namedArchiveReport: receive,
      dropArchive: receive,
      outdatedPlaces: (body) => backups.recordOutdated(body),
      archiveDisk: (body) => backups.recordDisk(body),
      archiveAssertion: () => backups.recordAssertion(),
      agreeToRescue: (request) => {
        const refusal = this.#agreement.agree(request);
        return refusal && { kind: 'refused', ...refusal };
      },
    };
  }

  open(): Promise<void> {
    return leaveIfRescued(this.#node);
  }

  async mayServe(): Promise<boolean> {
    return (await this.#otherClusters?.start()) ?? true;
  }

  start(): void {
    watchForRescue(this.#node);
  }

  stop(): void {
    this.#otherClusters?.stop();
  }

  onPeerUp(peer: number): void {
    this.#agreement.onPeerUp(peer);
  }

  onNarrowed(survivors: readonly number[]): void {
    this.#otherClusters?.onNarrowed(survivors);
  }

  status({ seesAll, isLoading }: StatusView): Partial<NodeStatus> {
    const backupFileAgeMs = this.#backups.fileAgeMs;
    if (isLoading) return { backupFileAgeMs };
    const { redis } = this.#node.stateMachine.store;
    const [replaced, archived] = [predecessorsOf(redis), archivePredecessorsOf(redis)];
    return {
      backupFileAgeMs,
      archive: this.#describeArchive(seesAll),
      predecessors: replaced.length === 0 ? undefined : replaced.map(({ clusterId }) => clusterId),
      archivePredecessors: archived.length === 0 ? undefined : archived,
      retires: replaced.length === 0 ? undefined : (this.#otherClusters?.retires ?? []),
    };
  }

  conditions(): NodeCondition[] {
    const { clusterId: ownId } = this.#node;
    return (this.#otherClusters?.rivals ?? []).map((rival) =>
      rival.relation === 'sibling'
        ? { kind: 'sibling', ownId, ...rival }
        : { kind: 'rival', ownId, ...rival },
    );
  }

  writeMetrics(out: Exposition): void {
    const { clusterId: cluster, quorum } = this.#node;
    this.#backups.writeMetrics(out, quorum.withoutQuorum !== undefined);
    this.#archiver.writeMetrics(out);
    const idsOf = (isSuccessor: boolean) =>
      (this.#otherClusters?.rivals ?? []).flatMap(({ relation, clusterId }) =>
        (relation === 'successor') === isSuccessor ? clusterId : [],
      );
    out.gauge(
      'omnikv_successor_running',
      'A restored cluster that was to replace this one, and runs while this one keeps serving.',
      idsOf(true).map((successor) => [{ cluster, successor }, 1]),
    );
    out.gauge(
      'omnikv_rival_running',
      'A cluster that runs although this one has replaced it, a second successor of the same cluster, or a half that has abandoned this one.',
      idsOf(false).map((rival) => [{ cluster, rival }, 1]),
    );
  }

  #describeArchive(seesAll: boolean): NodeStatus['archive'] {
    const { archive } = this.#backups;
    if (seesAll || archive === null) return archive;
    const archives = archive.archives?.map((each) => ({
      ...each,
      location: undefined,
      outdatedPlaces: undefined,
    }));
    return { ...archive, location: undefined, archives };
  }
}
