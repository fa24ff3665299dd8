/**
 * The monitor's part of a node: the general metrics, readiness, symptoms and zones.
 *
 * Most values are read from the node when they are requested. Only the histograms and a few
 * counters are updated as the node works. No label contains a key, unless `queue_names` is set.
 */

import { createHash } from 'node:crypto';

import { machine } from '../../../core/base/platform/machine.ts';
import { nodeAsyncFiles } from '../../../core/base/platform/node/node-async-files.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import { residentBytes } from '../../../core/base/platform/node/resident-bytes.ts';
import { execFile } from '../../../core/base/platform/node/without-execa.ts';
import { ballotsEqual, ZERO_BALLOT } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { ProtocolEvent } from '../../../core/log/omnipaxos/omnipaxos.ts';
import { Histogram, type Exposition } from '../../../core/node/server/exposition.ts';
import type { NodeContext, NodePart } from '../../../core/node/server/node-feature.ts';
import { roundTripMsTo } from '../../../core/node/server/status.ts';
import { evictedKeyCountOf } from '../../../core/store/kv/redis/eviction.ts';
import type {
  LinkStatus,
  NodeStatus,
  SnapshotDigestsStatus,
  Symptom,
} from '../../../core/store/wire/node-status.ts';
import type { HostsPart } from '../../hosts/node/hosts-part.ts';
import { serveHealth } from '../../hosts/port/health-server.ts';
import type { RedisPart } from '../../redis/node/redis-part.ts';
import { DiskWatch } from './disk-watch.ts';
import { watchFirstUse } from './first-use.ts';
import { whyNotReady } from './readiness.ts';
import { SymptomWatch } from './symptom-watch.ts';
import { ZoneWatch } from './zone-watch.ts';

const READY_POLL_MS = 50;

export class MonitorPart implements NodePart {
  readonly syncs: NodePart['syncs'];
  readonly onRequest: NodePart['onRequest'];
  readonly #node: NodeContext;
  readonly #hosts: HostsPart;
  readonly #redis: RedisPart;
  readonly #watch: SymptomWatch;
  readonly #zones: ZoneWatch;
  readonly #loopDelays = new Histogram();
  readonly #syncDurations = new Histogram();
  #leaderBallot = ZERO_BALLOT;
  #leaderChangeCount = 0;

  constructor(node: NodeContext, hosts: HostsPart, redis: RedisPart) {
    const { pid, layout, config, replica, links, runDirectory, logger } = node;
    const disk = new DiskWatch();
    this.#node = node;
    this.#hosts = hosts;
    this.#redis = redis;
    this.onRequest = watchFirstUse(layout.unusedFile);
    this.syncs = {
      syncBegan: (atMs, sizeBytes, isOnLoop) => disk.syncBegan(atMs, sizeBytes, isOnLoop),
      syncEnded: (atMs) => disk.syncEnded(atMs),
      onSync: (durationMs) => this.#syncDurations.record(durationMs),
    };
    this.#watch = new SymptomWatch({
      disk,
      replica,
      clock: nodeClock,
      cpuMs: () => {
        const { user, system } = process.cpuUsage();
        return (user + system) / 1_000;
      },
      cpuQuota: () => machine.cpuQuota(),
      onStarved: (isStarved) => runDirectory.markStarved(isStarved),
      logger,
    });
    this.#watch.peers.watchDials((peer) => links.failedDial(peer)?.isFrozen === true);
    this.#zones = new ZoneWatch({
      pid,
      zone: config.zone,
      path: layout.zonesFile(pid),
      fileSystem: nodeFileSystem,
      files: nodeAsyncFiles,
      replica,
      links,
      logger,
    });
  }

  async open(): Promise<void> {
    const { args, config, metrics, logger } = this.#node;
    const http = args.http ?? config.http;
    const source = { metrics: () => metrics(true), whyNotReady: () => this.whyNotReady() };
    if (http !== undefined) await serveHealth(http, source, logger);
  }

  onStarted(): void {
    if (this.#node.args.isSupervised) this.#notifySystemd();
  }

  get saved(): Promise<void> {
    return this.#zones.saved;
  }

  onTick(lateMs: number, wasPaused: boolean): void {
    this.#loopDelays.record(lateMs);
    this.#watch.onTick(lateMs, wasPaused);
    // A pause closes no connection, and would leave no other trace of an outage. The pauses of a
    // throttled process would flood the log, which already says that the node is starved.
    if (!wasPaused || this.#watch.find('starved') !== undefined) return;
    this.#node.logger.info('resumed', { pausedForMs: Math.round(lateMs) });
  }

  onPeerUp(peer: number): void {
    this.#zones.linkUp(peer);
  }

  onZoneNotice(from: number, body: Uint8Array): void {
    this.#zones.receive(from, body);
  }

  /** Counts a new leader, unless it is the same node that goes on after a membership change. */
  onEvent(event: ProtocolEvent): void {
    if (event.kind !== 'leaderKnown') return;
    const { ballot } = event;
    const last = this.#leaderBallot;
    const goesOn = ballot.pid === last.pid && ballot.configurationId !== last.configurationId;
    if (!goesOn && !ballotsEqual(ballot, last)) this.#leaderChangeCount += 1;
    this.#leaderBallot = ballot;
  }

  status(): Partial<NodeStatus> {
    return { symptoms: this.#watch.symptoms };
  }

  linkStatus(peer: number): Partial<LinkStatus> {
    return { ...this.#watch.peers.timesOf(peer), zone: this.#zones.zoneOf(peer) };
  }

  whyNotReady(): string | undefined {
    const { replica } = this.#node;
    const { damaged, network, remote } = this.#hosts;
    const damage = damaged.whyNotReady;
    if (damage !== undefined) return damage;
    if (replica.hasFailed) return 'the node cannot read its log';
    return (
      network?.whyWaiting ??
      remote.whyWaiting() ??
      whyNotReady(replica, this.#watch.symptoms) ??
      this.#redis.gateway.whyNotReady()
    );
  }

  writeMetrics(out: Exposition): void {
    this.#writeProcess(out);
    this.#writeConsensus(out);
    this.#writeLinks(out);
    this.#zones.writeMetrics(out);
    this.#writeRequests(out);
    this.#writeStore(out);
    this.#writeMemory(out);
    this.#writeDisk(out);
    this.#writeSymptoms(out);
  }

  /**
   * Tells systemd when the node is first ready, if it has named a socket; see sd_notify(3).
   *
   * Node.js cannot send to a Unix datagram socket, so this runs `systemd-notify`. The unit needs
   * `NotifyAccess=all` to accept the message from that child process.
   */
  #notifySystemd(): void {
    const { logger } = this.#node;
    const { NOTIFY_SOCKET, PATH } = process.env;
    if (NOTIFY_SOCKET === undefined) return;
    if (this.whyNotReady() !== undefined) {
      nodeScheduler.after(READY_POLL_MS, () => this.#notifySystemd());
      return;
    }
    execFile('systemd-notify', ['--ready'], { env: { NOTIFY_SOCKET, PATH } }, (error) => {
      if (error === null) logger.info('systemd-notified');
      else logger.warn('systemd-not-notified', { error: error.message });
    });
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
    out.histogram('omnikv_event_loop_delay_seconds', 'How late the ticks ran.', this.#loopDelays);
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
    const { replica, links } = this.#node;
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
        const rttMs = roundTripMsTo(peer, this.#node);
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
    const { socketServer } = this.#node.host;
    const { reads, writes, rejections, unknownCount } = this.#node.meter;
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
    const { replica } = this.#node;
    const watch = this.#watch;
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
    const { storage } = this.#node;
    const space = storage.diskSpace;
    out.histogram('omnikv_log_sync_duration_seconds', 'Time to sync the log.', this.#syncDurations);
    out.gauge(
      'omnikv_is_damaged',
      'Whether the node has damaged data.',
      storage.repair.damagedPaths.length > 0 ||
        this.#node.replica.conditions.some(({ kind }) => kind === 'snapshotDamaged'),
    );
    out.gauge('omnikv_disk_free_bytes', 'Free space on the data disk.', space?.freeBytes);
    out.gauge(
      'omnikv_disk_reserve_bytes',
      'The free space below which writes are rejected.',
      space?.reserveBytes,
    );
  }
}

/**
 * Lets Prometheus compare the states of the nodes, as `omnikv status` does (D38).
 *
 * The metrics need no credential, and the difference of two digests can reveal a changed value, so
 * only 16 bits of a hash are exported. A label with the index would create a series for each snapshot.
 */
function writeStateChecksum(out: Exposition, digests: SnapshotDigestsStatus | undefined): void {
  const last = digests?.made.at(-1);
  const labels = { format: digests?.format ?? 0 };
  const hash = last && createHash('sha256').update(`${last.snapshotIdx} ${last.digest}`).digest();
  out.gauge('omnikv_state_checksum_index', 'The index of the last state that has a checksum.', [
    [labels, last?.snapshotIdx],
  ]);
  out.gauge('omnikv_state_checksum', 'A checksum of that state and its index.', [
    [labels, hash?.readUInt16BE()],
  ]);
}
