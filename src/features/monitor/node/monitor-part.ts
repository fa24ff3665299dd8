/**
 * A node's metrics and readiness.
 *
 * Most values are read from the node's parts when they are requested. Only the histograms and a few
 * counters are updated as the node works. No label contains a key, unless `queue_names` is set.
 */

import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import { residentBytes } from '../../../core/base/platform/node/resident-bytes.ts';
import { evictedKeyCountOf, policiesOf } from '../../../core/store/kv/redis/eviction.ts';
import {
  ballotsEqual,
  ZERO_BALLOT,
  type Ballot,
} from '../../../core/log/omnipaxos/model/ballot.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { MemoryBudget } from '../../../core/node/replica/requests/headroom.ts';
import type { PersistentStorage } from '../../../core/log/storage/index.ts';
import type { HealthSource } from '../../hosts/port/health-server.ts';
import type { PeerLinks } from '../../../core/transport/peer-links.ts';
import type { TlsListenerCounters } from '../../hosts/port/tls-listener.ts';
import type { SocketServer } from '../../../core/transport/socket-server.ts';
import type { AuthorityStatus, Symptom } from '../../../core/store/wire/node-status.ts';
import type { OtherClusters } from '../../backup/succession/other-clusters.ts';
import type { ArchiverWatch } from '../../backup/node/archiver-watch.ts';
import type { BackupWatch } from '../../backup/node/backup-watch.ts';
import { Exposition, Histogram } from '../../../core/node/server/exposition.ts';
import { writeGatewayMetrics } from '../../redis/node/gateway-health.ts';
import type { GatewayWatch } from '../../redis/node/gateway-watch.ts';
import type { Lockouts } from '../../hosts/node/lockouts.ts';
import { roundTripMsTo } from './peer-watch.ts';
import type { QuorumWatch } from '../../../core/node/server/quorum-watch.ts';
import { whyNotReady } from './readiness.ts';
import type { ReportedGateways } from '../../redis/node/reported-gateways.ts';
import type { RequestMeter } from '../../../core/node/server/request-meter.ts';
import type { SymptomWatch } from './symptom-watch.ts';
import type { ZoneWatch } from './zone-watch.ts';
import { writeStateChecksum } from './state-checksum.ts';
import { expectsGateway } from '../../../core/store/kv/expectations.ts';
import type { ExpectationWriter } from '../../redis/node/expectation-writer.ts';

export interface MonitoredNode {
  readonly pid: number;
  readonly clusterId: string;
  readonly version: string;
  readonly tickMs: number;
  readonly replica: Replica;
  readonly stateMachine: KvStateMachine;
  readonly storage: PersistentStorage<Uint8Array>;
  readonly links: PeerLinks;
  readonly socketServer: SocketServer;
  /** Undefined if the node opens no port. */
  readonly network:
    | { readonly whyWaiting: string | undefined; counters(): TlsListenerCounters | undefined }
    | undefined;
  /** Undefined unless the node was started with `omnikv run --members`. */
  readonly founding: { readonly whyWaiting: string | undefined } | undefined;
  readonly damaged: { readonly whyNotReady: string | undefined };
  /** The Unix time at which this node replaced a damaged one in its directory. */
  readonly replacedAtMs?: number | undefined;
  readonly gateway: GatewayWatch;
  readonly reportedGateways: ReportedGateways;
  readonly expectations: ExpectationWriter;
  readonly queues: { refresh(): Promise<void>; writeMetrics(out: Exposition): void };
  readonly authority: () => AuthorityStatus | undefined;
  readonly lockouts: Lockouts;
  readonly backups: BackupWatch;
  readonly archiver: ArchiverWatch;
  readonly requests: RequestMeter;
  readonly memoryBudget: () => MemoryBudget;
  readonly syncDurations: Histogram;
  readonly watch: SymptomWatch;
  readonly zones: ZoneWatch;
  readonly quorum: Pick<QuorumWatch, 'withoutQuorum'>;
  /** Undefined if the node opens no port. */
  readonly succession: Pick<OtherClusters, 'rivals'> | undefined;
}

export class NodeMonitor implements HealthSource {
  readonly loopDelays = new Histogram();
  readonly #node: MonitoredNode;
  #leaderBallot = ZERO_BALLOT;
  #leaderChangeCount = 0;

  constructor(node: MonitoredNode) {
    this.#node = node;
    node.watch.peers.watchDials((peer) => node.links.failedDial(peer)?.isFrozen === true);
  }

  get archiver(): ArchiverWatch {
    return this.#node.archiver;
  }

  /** Counts a new leader, unless it is the same node that goes on after a membership change. */
  leaderKnown(ballot: Ballot): void {
    const last = this.#leaderBallot;
    const goesOn = ballot.pid === last.pid && ballot.configurationId !== last.configurationId;
    if (!goesOn && !ballotsEqual(ballot, last)) this.#leaderChangeCount += 1;
    this.#leaderBallot = ballot;
  }

  whyNotReady(): string | undefined {
    const { network, founding, replica, gateway, watch } = this.#node;
    const damage = this.#node.damaged.whyNotReady;
    if (damage !== undefined) return damage;
    if (replica.hasFailed) return 'the node cannot read its log';
    return (
      network?.whyWaiting ??
      founding?.whyWaiting ??
      whyNotReady(replica, watch.symptoms) ??
      gateway.whyNotReady()
    );
  }

  async metrics(showsOthers = true): Promise<string> {
    if (showsOthers) await this.#node.queues.refresh();
    const out = new Exposition();
    this.#writeProcess(out);
    this.#writeConsensus(out);
    this.#writeLinks(out);
    this.#node.zones.writeMetrics(out);
    this.#writeRequests(out);
    this.#writeStore(out);
    this.#writeMemory(out);
    this.#writeDisk(out);
    this.#writeSymptoms(out);
    this.#node.backups.writeMetrics(out, this.#node.quorum.withoutQuorum !== undefined);
    this.#node.archiver.writeMetrics(out);
    this.#writeRivals(out);
    this.#writeGateways(out, showsOthers);
    this.#writeRisks(out);
    if (showsOthers) this.#node.queues.writeMetrics(out);
    return out.toString();
  }

  /** Only the leader exports the gateways that report to all nodes, so that a sum counts each once. */
  #writeGateways(out: Exposition, showsOthers: boolean): void {
    const { gateway, reportedGateways, lockouts, replica } = this.#node;
    const own = gateway.status();
    if (own?.report?.state === 'ready') this.#node.expectations.expectGateway();
    const others = (
      showsOthers && replica.status().role === 'leader' ? reportedGateways.list() : []
    )
      .filter(({ isStopped }) => !isStopped)
      .map(({ id, report }) => ({ report, labels: { gateway: id } }));
    writeGatewayMetrics(out, own === undefined ? others : [own, ...others]);
    out.gauge(
      'omnikv_redis_expected',
      'Whether the cluster should have a Redis gateway.',
      this.#isCurrent ? expectsGateway(this.#node.stateMachine) : undefined,
    );
    out.gauge(
      'omnikv_locked_out_clients',
      'Callers whose certificates this node keeps rejecting.',
      lockouts.list().length,
    );
  }

  /** A node that is cut off or loading may have missed the command that ends an alert. */
  get #isCurrent(): boolean {
    return !this.#node.replica.isLoading && this.#node.quorum.withoutQuorum === undefined;
  }

  #writeRisks(out: Exposition): void {
    if (!this.#isCurrent) return;
    const { replica, stateMachine } = this.#node;
    // A database in which every key may be evicted is a cache, whose flush loses nothing.
    const policies = policiesOf(stateMachine.store.redis);
    out.gauge(
      'omnikv_flush_timestamp_seconds',
      'When the database was last flushed, unless that was undone or forgotten.',
      [...replica.flushTimes]
        .filter(([db]) => policies.get(db)?.startsWith('allkeys') !== true)
        .map(([db, timeMs]) => [{ db }, timeMs / 1_000]),
    );
    const { formerKeyHolders = [], isInherited, rotation } = this.#node.authority() ?? {};
    out.gauge(
      'omnikv_former_host_has_key',
      "Whether a host that has left the cluster had the authority's key.",
      isInherited === true ||
        formerKeyHolders.length + (rotation?.formerKeyHolders.length ?? 0) > 0,
    );
  }

  #writeRivals(out: Exposition): void {
    const { clusterId: cluster, succession } = this.#node;
    const idsOf = (isSuccessor: boolean) =>
      (succession?.rivals ?? []).flatMap(({ relation, clusterId }) =>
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

  #writeProcess(out: Exposition): void {
    const { pid: node, clusterId: cluster, version } = this.#node;
    const { user, system } = process.cpuUsage();
    out.gauge('omnikv_info', 'The version and identity of the node.', [
      [{ version, cluster, node }, 1],
    ]);
    out.gauge('omnikv_uptime_seconds', 'Time since the process started.', process.uptime());
    out.gauge('omnikv_is_ready', 'Whether /readyz succeeds.', this.whyNotReady() === undefined);
    out.gauge('omnikv_memory_bytes', 'Resident memory of the process.', residentBytes());
    out.counter('omnikv_cpu_seconds_total', 'CPU time of the process.', (user + system) / 1e6);
    out.counter(
      'omnikv_assertion_failures_total',
      'Internal checks that have failed, each of which has discarded a Redis command.',
      this.#node.replica.assertions.count,
    );
    out.histogram('omnikv_event_loop_delay_seconds', 'How late the ticks ran.', this.loopDelays);
  }

  #writeConsensus(out: Exposition): void {
    const { replica, stateMachine, storage } = this.#node;
    const { role, isServing, election, promise, ...log } = replica.status();
    const memberCount = replica.configuration?.members.length;
    out.gauge('omnikv_is_leader', 'Whether this node leads and serves requests.', isServing);
    out.gauge(
      'omnikv_has_quorum',
      'Whether this node leads a quorum, or hears a leader that does.',
      role === 'leader' ? election.hasQuorum : election.isHappy,
    );
    out.gauge(
      'omnikv_is_taking_over',
      'Whether this node leads a quorum, but does not serve yet.',
      role === 'leader' && election.hasQuorum && !isServing,
    );
    out.gauge(
      'omnikv_without_quorum_seconds',
      'How long this node has heard no leader with a quorum. Its other values may be that old.',
      (this.#node.quorum.withoutQuorum?.forMs ?? 0) / 1_000,
    );
    out.counter(
      'omnikv_leader_changes_total',
      'Elections and hand-overs that this node has seen, including its first leader.',
      this.#leaderChangeCount,
    );
    out.gauge('omnikv_members', 'Members of the cluster, as this node knows them.', memberCount);
    out.gauge('omnikv_ballot', 'The number of the highest promised ballot.', promise.n);
    out.gauge('omnikv_accepted_index', 'The length of the log.', log.acceptedIdx);
    out.gauge('omnikv_decided_index', 'The length of the decided log.', log.decidedIdx);
    out.gauge('omnikv_applied_index', 'Entries applied to the state.', stateMachine.appliedIdx);
    out.gauge('omnikv_compacted_index', 'Entries removed from the log.', log.compactedIdx);
    const { snapshotIdx } = storage.state();
    out.gauge('omnikv_snapshot_index', 'Entries that the last snapshot covers.', snapshotIdx);
    out.gauge('omnikv_is_loading_snapshot', 'Whether a snapshot is loading.', replica.isLoading);
    writeStateChecksum(out, replica.snapshots?.digests.status);
  }

  #writeLinks(out: Exposition): void {
    const { replica, links, tickMs } = this.#node;
    const { peers, acceptedIdx, election } = replica.status();
    out.gauge(
      'omnikv_link_up',
      'Whether the peer is connected and answered the last heartbeat round.',
      peers.map(({ pid, lastReply }) => [
        { peer: pid },
        links.isUp(pid) && lastReply !== undefined,
      ]),
    );
    out.gauge(
      'omnikv_link_rtt_seconds',
      'The round trip to the peer. Over a Unix socket it is rounded down to whole ticks.',
      peers.map((peer) => {
        const rttMs = roundTripMsTo(peer, { links, tickMs });
        return [{ peer: peer.pid }, rttMs && rttMs / 1_000];
      }),
    );
    out.gauge(
      'omnikv_link_lag_entries',
      'Entries that the peer has not accepted yet. Only a leader with a quorum reports it.',
      (election.hasQuorum ? peers : []).map((peer) => [
        { peer: peer.pid },
        peer.acceptedIdx === undefined ? undefined : Math.max(0, acceptedIdx - peer.acceptedIdx),
      ]),
    );
  }

  #writeRequests(out: Exposition): void {
    const { requests, socketServer, network } = this.#node;
    const { reads, writes, rejections, unknownCount } = requests;
    out.counter('omnikv_requests_total', 'Reads and writes that clients sent to this node.', [
      [{ kind: 'read' }, reads.count],
      [{ kind: 'write' }, writes.count],
    ]);
    out.histogram('omnikv_request_duration_seconds', 'Time from a request to its response.', [
      [{ kind: 'read' }, reads.durations],
      [{ kind: 'write' }, writes.durations],
    ]);
    out.counter(
      'omnikv_requests_rejected_total',
      'Requests that were rejected without effect, including redirects to the leader.',
      [...rejections].map(([code, count]) => [{ code }, count]),
    );
    out.counter(
      'omnikv_requests_unknown_total',
      'Writes that were answered with an unknown outcome.',
      unknownCount,
    );
    out.gauge('omnikv_clients', 'Open connections of clients.', socketServer.clientCount);
    const counters = socketServer.counters();
    out.counter('omnikv_connections_closed_total', 'Connections that this node turned away.', [
      [{ reason: 'limit' }, counters.turnedAway],
      [{ reason: 'handshake' }, counters.handshakeFailures],
      [{ reason: 'rejected' }, counters.rejections],
      [{ reason: 'malformed' }, counters.protocolErrors],
      [{ reason: 'slow' }, counters.slowClients],
    ]);
    out.counter(
      'omnikv_tls_handshakes_failed_total',
      'Connections to the TCP port that ended without a valid certificate or key.',
      Object.entries(network?.counters() ?? {}).map(([reason, count]) => [{ reason }, count]),
    );
  }

  #writeStore(out: Exposition): void {
    const { replica, stateMachine } = this.#node;
    // A partly loaded state would look like a loss of data.
    const state = replica.isLoading ? undefined : stateMachine;
    const store = state?.store;
    out.gauge('omnikv_keys', 'Keys in the store.', store && store.keyCount + store.redis.keyCount);
    out.gauge(
      'omnikv_expiring_keys',
      'Keys that have a TTL.',
      store && store.expiringKeyCount + store.redis.expiringCount,
    );
    out.gauge(
      'omnikv_state_bytes',
      'The size that counts towards the quota.',
      state?.store.usedBytes,
    );
    out.gauge('omnikv_quota_bytes', 'The quota, if one is set.', state?.store.quotaBytes);
    out.gauge(
      'omnikv_evictable_bytes',
      'The part of omnikv_state_bytes that the eviction policies may free.',
      state?.store.evictable.sizeBytes,
    );
    out.counter(
      'omnikv_evicted_keys_total',
      'Keys that the cluster has evicted.',
      state && evictedKeyCountOf(state.store.redis),
    );
    out.gauge('omnikv_sessions', 'Client sessions that the store remembers.', state?.sessionCount);
    out.gauge('omnikv_lock_tickets', 'Holders and waiters of all locks.', state?.store.ticketCount);
    out.gauge('omnikv_long_polls', 'Watches and lock waiters on this node.', replica.longPollCount);
    out.gauge('omnikv_feature_level', 'The feature level of the log.', state?.level);
  }

  /** The leader rejects writes that grow the data once either use has reached its budget (R12). */
  #writeMemory(out: Exposition): void {
    const { replica, stateMachine, memoryBudget } = this.#node;
    const use = replica.isLoading ? undefined : stateMachine.memoryUse;
    const { heapBytes, totalBytes, excessBytes = 0 } = memoryBudget();
    const evictable = use && stateMachine.store.evictable;
    out.gauge('omnikv_memory_data_bytes', 'The memory that the data takes.', use?.totalBytes);
    out.gauge(
      'omnikv_memory_budget_bytes',
      'The memory that the data may take.',
      totalBytes - excessBytes,
    );
    out.gauge('omnikv_heap_data_bytes', 'The V8 heap that the data takes.', use?.heapBytes);
    out.gauge('omnikv_heap_budget_bytes', 'The V8 heap that the data may take.', heapBytes);
    out.gauge(
      'omnikv_memory_evictable_bytes',
      'The memory that eviction can free.',
      evictable?.memoryBytes,
    );
    out.gauge(
      'omnikv_heap_evictable_bytes',
      'The V8 heap that eviction can free.',
      evictable?.heapBytes,
    );
    out.gauge(
      'omnikv_memory_rejecting',
      'Whether writes are rejected for lack of memory.',
      use !== undefined && replica.isRejectingForMemory,
    );
  }

  #writeSymptoms(out: Exposition): void {
    const { watch, replica } = this.#node;
    const has = (kind: Symptom['kind']): boolean => watch.find(kind) !== undefined;
    out.gauge('omnikv_is_disk_slow', 'Whether syncs are slow, but still end.', has('slowDisk'));
    out.gauge('omnikv_is_disk_stalled', 'Whether a sync has stalled.', has('stalledDisk'));
    out.gauge('omnikv_is_cpu_starved', 'Whether the node is starved of CPU.', has('starved'));
    out.gauge(
      'omnikv_log_sync_pending_seconds',
      'How long the sync in flight has taken so far.',
      watch.pendingSyncMs / 1_000,
    );
    out.gauge(
      'omnikv_link_silent_seconds',
      'How long the peer has answered no heartbeat although its connection is open.',
      replica
        .status()
        .peers.map(({ pid }) => [{ peer: pid }, watch.peers.connectedSilenceMs(pid) / 1_000]),
    );
  }

  #writeDisk(out: Exposition): void {
    const { storage, syncDurations } = this.#node;
    const space = storage.diskSpace;
    out.histogram('omnikv_log_sync_duration_seconds', 'Time to sync the log.', syncDurations);
    out.gauge(
      'omnikv_is_damaged',
      'Whether the node has damaged data.',
      storage.repair.damagedPaths.length > 0 ||
        this.#node.replica.conditions.some(({ kind }) => kind === 'snapshotDamaged'),
    );
    out.gauge(
      'omnikv_self_replacement_timestamp_seconds',
      'When this node replaced a damaged one in its directory, or 0.',
      (this.#node.replacedAtMs ?? 0) / 1_000,
    );
    out.gauge('omnikv_disk_free_bytes', 'Free space on the data disk.', space?.freeBytes);
    out.gauge(
      'omnikv_disk_reserve_bytes',
      'The free space below which writes are rejected.',
      space?.reserveBytes,
    );
  }
}
