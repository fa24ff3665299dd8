/** Builds a node's response to `status`, with the fields of its parts. This code is not on the hot path. */

import { unlink } from 'node:fs/promises';

import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { residentBytes } from '../../base/platform/node/resident-bytes.ts';
import { formatBallot } from '../../log/omnipaxos/model/ballot.ts';
import type { ElectionStatus, OmniPaxosStatus } from '../../log/omnipaxos/omnipaxos.ts';
import { HIGHEST_LEVEL } from '../../store/kv/model/format-constants.ts';
import { evictedKeyCountOf, policiesOf } from '../../store/kv/redis/eviction.ts';
import { replacementStatusOf } from '../../store/kv/redis/replacement.ts';
import { undoFilesOf } from '../../store/undo/undo-files.ts';
import { warningOf } from '../../store/wire/node-conditions.ts';
import type {
  DialStatus,
  HeartbeatStatus,
  LinkStatus,
  NodeStatus,
  RecoveredStatus,
  StoreStatus,
} from '../../store/wire/node-status.ts';
import { LoopDelay } from '../replica/loop-delay.ts';
import { CurrentDigest } from './current-digest.ts';
import type { FaultyDisk } from './faulty-disk.ts';
import type { NodeContext, NodePart } from './node-feature.ts';

type Peer = OmniPaxosStatus['peers'][number];

export class StatusReport {
  readonly loopDelay = new LoopDelay();
  readonly #recovered: RecoveredStatus | null;
  readonly #node: NodeContext;
  readonly #parts: readonly NodePart[];
  readonly #disk: FaultyDisk;
  readonly #digest: CurrentDigest;
  readonly #fileCheck: StatusFileCheck;
  readonly #startedAtMs = nodeClock.nowMs();

  constructor(
    node: NodeContext,
    parts: readonly NodePart[],
    disk: FaultyDisk,
    recovered: RecoveredStatus | null,
  ) {
    const { pid, layout, host } = node;
    this.#recovered = recovered;
    this.#node = node;
    this.#parts = parts;
    this.#disk = disk;
    this.#digest = new CurrentDigest(node.stateMachine, nodeClock);
    this.#fileCheck = new StatusFileCheck(
      () => layout.verifyRequestFile(pid),
      (isThorough) => host.dataFiles.checkNow(isThorough),
    );
  }

  /** Returns the `NodeStatus` as JSON. */
  describe(seesAll: boolean, credential: string): string {
    const { config, version, storage, stateMachine, host, replica, quorum } = this.#node;
    const isLoading = stateMachine.appliedIdx < replica.appliedIdx;
    const view = { seesAll, credential, isLoading };
    const conditions = [
      ...this.#parts.flatMap((part) => part.conditions?.(view) ?? []),
      ...host.dataFiles.conditions,
      ...replica.conditions,
    ];
    const protocol = replica.status();
    const status: NodeStatus = {
      fileCheckAgeMs: this.#fileCheck.poll(),
      ...host.dataFiles.progress,
      memoryBytes: residentBytes(),
      memory: isLoading ? undefined : this.#describeMemory(),
      pid: protocol.pid,
      role: protocol.role,
      phase: protocol.phase,
      leader: protocol.leaderPid ?? null,
      isServing: protocol.isServing,
      survivors: protocol.survivors,
      ballot: formatBallot(protocol.promise),
      promise: formatBallot(protocol.promise),
      acceptedRound: formatBallot(protocol.acceptedRound),
      decidedIdx: protocol.decidedIdx,
      acceptedIdx: protocol.acceptedIdx,
      compactedIdx: protocol.compactedIdx,
      links: Object.fromEntries(protocol.peers.map((peer) => [peer.pid, this.#describeLink(peer)])),
      election: { ...heartbeatOf(protocol.election), hasQuorum: protocol.election.hasQuorum },
      osPid: process.pid,
      state: 'running',
      appliedIdx: replica.appliedIdx,
      uptimeMs: Math.round(nodeClock.nowMs() - this.#startedAtMs),
      version,
      highestLevel: HIGHEST_LEVEL,
      configDigest: config.digest,
      zone: config.zone,
      leaderPriority: config.omniPaxos.leaderPriority,
      leaderZone: config.leaderZone,
      preferredLeader: replica.preferredLeader,
      relaysThrough: replica.relaysThrough ?? null,
      configuration: replica.configuration ?? null,
      fetched: replica.snapshots?.fetched ?? null,
      noRoomForBytes: replica.snapshots?.noRoomForBytes,
      snapshotIdx: storage.state().snapshotIdx,
      snapshotDigests: seesAll ? replica.snapshots?.digests.status : undefined,
      isLoading,
      recovered: this.#recovered,
      store: isLoading ? undefined : this.#describeStore(),
      undoableFlush: isLoading ? undefined : undoFilesOf(storage.keptLog).undoable(),
      withoutQuorum: quorum.withoutQuorum,
      isDiskFull: replica.isDiskFull,
      assertionFailureCount: replica.assertions.count,
      conditions,
      warnings: conditions.map(warningOf),
      loopDelay: this.loopDelay.summary(),
      disk: storage.diskSpace,
      diskFault: this.#disk.fault,
      digest: isLoading || !seesAll ? undefined : this.#digest.read(replica.isAtRest),
      // Every status has these lists, which stay empty unless a part fills them.
      clientTraffic: [],
      symptoms: [],
    };
    for (const part of this.#parts) Object.assign(status, part.status?.(view));
    return JSON.stringify(status);
  }

  #describeLink(peer: Peer): LinkStatus {
    const { links } = this.#node;
    const { pid, acceptedIdx, lastReply } = peer;
    const roundTripMs = lastReply && roundTripMsTo(peer, this.#node);
    const link: LinkStatus = {
      state: links.isUp(pid) ? 'connected' : 'down',
      isHeard: lastReply !== undefined,
      absentForMs: Math.round(links.absentForMs(pid)),
      acceptedIdx,
      heartbeat: lastReply && heartbeatOf(lastReply),
      fault: links.faultTo(pid),
      dial: dialOf(links.failedDial(pid)),
      roundTripMs: roundTripMs && Math.round(10 * roundTripMs) / 10,
    };
    for (const part of this.#parts) Object.assign(link, part.linkStatus?.(pid));
    return link;
  }

  #describeStore(): StoreStatus {
    const { level, store } = this.#node.stateMachine;
    const { keyCount, expiringKeyCount, ticketCount, usedBytes, quotaBytes, redis } = store;
    return {
      level,
      keyCount: keyCount + redis.keyCount,
      expiringKeyCount: expiringKeyCount + redis.expiringCount,
      ticketCount,
      longPollCount: this.#node.replica.longPollCount,
      usedBytes,
      quotaBytes: quotaBytes ?? null,
      eviction: Object.fromEntries(policiesOf(redis)),
      evictableBytes: store.evictable.sizeBytes,
      evictedKeyCount: evictedKeyCountOf(redis),
      replacement: replacementStatusOf(redis),
    };
  }

  #describeMemory(): NodeStatus['memory'] {
    const use = this.#node.stateMachine.memoryUse;
    const { heapBytes, totalBytes, excessBytes = 0 } = this.#node.memoryBudget();
    const budgetBytes = Math.max(totalBytes - excessBytes, 1);
    return use.heapBytes / heapBytes > use.totalBytes / budgetBytes
      ? { usedBytes: use.heapBytes, budgetBytes: heapBytes }
      : { usedBytes: use.totalBytes, budgetBytes };
  }
}

/** Bounds the work that a client can cause by polling. */
const MIN_FILE_CHECK_INTERVAL_MS = 250;

/**
 * Checks the data files whenever a client asks for the status, so that `stop` need not wait for the
 * periodic check. The status reports the age of the last check instead of awaiting the new one,
 * because a node with a stalled disk must still answer (R8).
 *
 * Dashboards poll the status too, and a thorough check for each poll would slow the writes. `stop`
 * therefore requests one with an empty file.
 */
class StatusFileCheck {
  readonly #requestFile: () => string;
  readonly #check: (isThorough: boolean) => Promise<void>;
  /** When the last finished check began. Opening the storage counts as the first one. */
  #checkedAtMs = nodeClock.nowMs();
  #isChecking = false;

  constructor(requestFile: () => string, check: (isThorough: boolean) => Promise<void>) {
    this.#requestFile = requestFile;
    this.#check = check;
  }

  /** Starts a check if one is due, and returns the age of the last finished one. */
  poll(): number {
    const nowMs = nodeClock.nowMs();
    const ageMs = Math.ceil(nowMs - this.#checkedAtMs);
    if (this.#isChecking || ageMs < MIN_FILE_CHECK_INTERVAL_MS) return ageMs;
    this.#isChecking = true;
    const isRequested = unlink(this.#requestFile()).then(
      () => true,
      () => false,
    );
    void isRequested.then(this.#check).then(() => {
      this.#isChecking = false;
      this.#checkedAtMs = nowMs;
    });
    return ageMs;
  }
}

/** A Unix socket has no probes, so its round trip is that of the heartbeats, in whole ticks. */
export function roundTripMsTo(
  { pid, roundTripTicks }: Peer,
  { links, config }: NodeContext,
): number | undefined {
  return links.rttMs(pid) ?? (roundTripTicks && roundTripTicks * config.tickMs);
}

function dialOf(dial: DialStatus | undefined): DialStatus | undefined {
  if (dial === undefined) return undefined;
  const { address, resolved, problem, isAnswered } = dial;
  return { address, resolved, problem, isAnswered };
}

function heartbeatOf({ ballot, followed, isHappy }: ElectionStatus): HeartbeatStatus {
  return { ballot: formatBallot(ballot), leader: formatBallot(followed), isHappy };
}
