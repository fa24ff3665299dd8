/**
 * Finds the cause of each delay of the event loop, and keeps and logs the node's symptoms.
 *
 * A late tick has one of four causes: the process was suspended, a write blocked the loop, the node
 * was working (a long Redis script, for example), or it got no CPU. The watch runs only on ticks,
 * so it never wakes an idle node.
 */

import type { Clock, Logger } from '../../../core/base/platform/ports/index.ts';
import { SYMPTOM_EVENTS, type Symptom } from '../../../core/store/wire/node-status.ts';
import { ConditionLog } from './condition-log.ts';
import { CpuWatch } from './cpu-watch.ts';
import { NOTABLE_DELAY_MS, type DiskWatch } from './disk-watch.ts';
import { PeerWatch, type WatchedProtocol } from './peer-watch.ts';

const EVALUATION_INTERVAL_MS = 100;
/** A peer that keeps its connection open is logged after it has been silent for this long. */
const SILENT_PEER_MS = 3_000;

export interface SymptomWatchOptions {
  readonly disk: DiskWatch;
  readonly replica: { readonly isMember: boolean; status(): WatchedProtocol };
  readonly clock: Clock;
  /** Returns the CPU time that the process has used. */
  readonly cpuMs: () => number;
  /** Returns how many CPUs the process may use. */
  readonly cpuQuota: () => number;
  /** Called when starvation begins or ends. */
  readonly onStarved: (isStarved: boolean) => void;
  readonly logger: Logger;
}

export class SymptomWatch {
  readonly peers = new PeerWatch();
  readonly #options: SymptomWatchOptions;
  readonly #cpu: CpuWatch;
  readonly #logs: Readonly<Record<Symptom['kind'], ConditionLog>>;
  readonly #peerLogs = new Map<number, ConditionLog>();
  #symptoms: readonly Symptom[] = [];
  #evaluatedAtMs: number | undefined;
  #cpuMs: number;

  constructor(options: SymptomWatchOptions) {
    this.#options = options;
    this.#cpu = new CpuWatch(options.cpuQuota);
    this.#cpuMs = options.cpuMs();
    this.#logs = {
      slowDisk: new ConditionLog(options.logger, SYMPTOM_EVENTS.slowDisk),
      stalledDisk: new ConditionLog(options.logger, SYMPTOM_EVENTS.stalledDisk),
      starved: new ConditionLog(options.logger, SYMPTOM_EVENTS.starved),
    };
  }

  get symptoms(): readonly Symptom[] {
    return this.#symptoms;
  }

  /** How long the sync in flight has taken so far, or 0 if there is none. */
  get pendingSyncMs(): number {
    return this.#options.disk.pendingMs;
  }

  find(kind: Symptom['kind']): Symptom | undefined {
    return this.#symptoms.find((symptom) => symptom.kind === kind);
  }

  /** `isSuspension` says that the process received SIGCONT since the last tick. */
  onTick(lateMs: number, isSuspension: boolean): void {
    const { clock, cpuMs, disk, replica } = this.#options;
    const nowMs = clock.nowMs();
    const elapsedMs = nowMs - (this.#evaluatedAtMs ??= nowMs);
    const gapMs = isSuspension || lateMs >= NOTABLE_DELAY_MS ? lateMs : 0;
    if (gapMs === 0 && elapsedMs < EVALUATION_INTERVAL_MS) return;
    const usedMs = cpuMs() - this.#cpuMs;
    this.#cpuMs += usedMs;
    this.#evaluatedAtMs = nowMs;
    if (gapMs > 0) {
      const blockedMs = disk.discount({ fromMs: nowMs - gapMs, toMs: nowMs, isSuspension });
      const lostMs = isSuspension ? gapMs : gapMs - blockedMs - usedMs;
      // A node that is not a member yet has lowered its own priority.
      if (lostMs > 0 && replica.isMember) {
        this.#cpu.record({ endedAtMs: nowMs, lostMs, isSuspension });
      }
    }
    this.#evaluateSelf(nowMs);
    this.#evaluatePeers(nowMs, Math.max(0, elapsedMs - gapMs));
  }

  #evaluateSelf(nowMs: number): void {
    const { disk, onStarved } = this.#options;
    disk.evaluate(nowMs);
    this.#cpu.evaluate(nowMs);
    const wasStarved = this.find('starved') !== undefined;
    const starved = this.#cpu.symptom;
    // A process that loses the CPU within a sync cannot tell that from a slow disk.
    const isExplained = (symptom: Symptom | undefined): boolean =>
      symptom?.kind === 'slowDisk' && symptom.durationMs <= 2 * (starved?.durationMs ?? 0);
    const ofDisk = isExplained(disk.symptom) ? undefined : disk.symptom;
    this.#symptoms = [ofDisk, starved].filter((symptom) => symptom !== undefined);
    // In the log, a stalled disk stays slow, so that the stall does not look like a recovery.
    this.#logs.slowDisk.update(nowMs, ofDisk?.durationMs);
    this.#logs.stalledDisk.update(nowMs, this.find('stalledDisk')?.durationMs);
    this.#logs.starved.update(nowMs, starved?.durationMs);
    if (wasStarved !== (starved !== undefined)) onStarved(!wasStarved);
  }

  #evaluatePeers(nowMs: number, listenedMs: number): void {
    const { replica, logger } = this.#options;
    const protocol = replica.status();
    this.peers.evaluate(protocol, listenedMs);
    for (const { pid: peer } of protocol.peers) {
      const log = this.#peerLogs.get(peer) ?? new ConditionLog(logger, 'peer-silent', { peer });
      this.#peerLogs.set(peer, log);
      const silenceMs = this.peers.connectedSilenceMs(peer);
      log.update(nowMs, silenceMs >= SILENT_PEER_MS ? silenceMs : undefined);
    }
  }
}
