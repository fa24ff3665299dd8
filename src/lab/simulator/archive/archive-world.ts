/** Runs the real archiver and reader in virtual time. The simulated ports yield a delay in ms. */

import { AssertionCounter } from '../../../core/base/assert.ts';
import { errorIdOf, type OmnikvError } from '../../../core/base/errors.ts';
import { LARGE_DATA_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { encodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import type { ArchiveReport } from '../../../core/store/wire/client-messages.ts';
import type { Moment } from '../../../features/backup/archive/model/plan-restore.ts';
import type { Task } from '../../../features/backup/archive/model/ports.ts';
import { Catalog } from '../../../features/backup/archive/read/catalog.ts';
import { replayMoment } from '../../../features/backup/archive/read/replay.ts';
import { Archiver } from '../../../features/backup/archive/write/archiver.ts';
import { BucketLease } from '../../../features/backup/archive/write/bucket-lease.ts';
import type { Context } from '../../../features/backup/archive/write/context.ts';
import { EventQueue } from '../base/event-queue.ts';
import type { Prng } from '../base/prng.ts';
import { checkAssertions } from '../invariants/end.ts';
import { PlayedCluster } from './played-cluster.ts';
import { SimulatedStore, StoreClient } from './simulated-store.ts';

export interface SimulatedProcess {
  isAlive: boolean;
  pausedUntilUs: number;
  /** Set if an archiver has exited because the cluster lacks archived entries. */
  refusal?: OmnikvError;
}

export interface ArchiverPlan extends Omit<Context, 'cluster' | 'catalog' | 'host'> {
  readonly onReport: (report: ArchiveReport, client: StoreClient) => void;
  /** What the nodes remember of the archive. By default they remember nothing. */
  readonly recall?: Context['cluster']['recall'];
}

const SHORTEST_LOG = [
  encodeCommand({ kind: 'configure', sessionLimit: 8, oneShotLimit: 8 }),
  encodeCommand({ kind: 'level', level: LARGE_DATA_LEVEL }),
];

export class ArchiveWorld {
  readonly queue = new EventQueue();
  readonly store = new SimulatedStore();
  readonly cluster: PlayedCluster;
  /** How far the clock of the archiver's host is ahead. */
  clockErrorMs = 0;
  readonly #prng: Prng;
  readonly #assertions = new AssertionCounter();

  constructor(prng: Prng, decided: readonly Uint8Array[] = SHORTEST_LOG) {
    this.#prng = prng;
    this.cluster = new PlayedCluster(this.queue, prng.split('cluster'), decided);
  }

  run(durationMs: number): void {
    const untilUs = this.queue.nowUs + durationMs * 1_000;
    while (this.queue.step(untilUs)) checkAssertions(this.#assertions);
  }

  /** The archiver exits if it meets another writer or a newer archive. Any other error is thrown by `run`. */
  startArchiver(plan: ArchiverPlan): SimulatedProcess {
    const { cluster, queue } = this;
    const client = new StoreClient(this.store, this.#prng);
    const context: Context = {
      ...plan,
      catalog: new Catalog(client),
      cluster: {
        clusterId: cluster.clusterId,
        readLog: (fromIdx) => cluster.readLog(fromIdx),
        openSnapshot: () => cluster.openSnapshot(),
        ...(plan.recall && { recall: plan.recall }),
        *report(report) {
          plan.onReport(report, client);
          yield 1;
          if (cluster.isReachable) cluster.keepFromIdx = report.keepFromIdx ?? cluster.keepFromIdx;
        },
      },
      host: {
        nowMs: () => queue.nowUs / 1_000,
        wallMs: () => cluster.trueMs + this.clockErrorMs,
        uptimeMs: () => queue.nowUs / 1_000,
        randomId: () => this.#prng.next().toString(16).padStart(8, '0'),
        isStopping: () => false,
        *sleep(durationMs) {
          yield durationMs;
        },
      },
    };
    const archiver = new Archiver(context, new BucketLease(context));
    const owner = { isAlive: true, pausedUntilUs: 0 };
    this.spawn(this.#archive(archiver, owner), owner);
    return owner;
  }

  spawn(task: Task, owner: SimulatedProcess = { isAlive: true, pausedUntilUs: 0 }): void {
    const step = (): void => {
      if (this.queue.nowUs < owner.pausedUntilUs) this.queue.at(owner.pausedUntilUs, step);
      else if (owner.isAlive) {
        try {
          const next = task.next();
          if (next.done !== true) this.queue.after((next.value as number) * 1_000, step);
        } catch (error) {
          checkAssertions(this.#assertions);
          if (errorIdOf(error) === 'OMNIKV_ARCHIVE_DIFFERS') owner.refusal = error as OmnikvError;
          else if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
          owner.isAlive = false;
        }
      }
    };
    this.queue.after(0, step);
  }

  /** Opens the store as a new reader whose calls never fail. */
  catalog(): Catalog {
    const catalog = new Catalog(new StoreClient(this.store));
    atOnce(catalog.open());
    return catalog;
  }

  /** Returns the digest of the restored state. */
  restore(moment: Moment): string {
    return atOnce(replayMoment(this.catalog(), moment)).stateMachine.digest();
  }

  *#archive(archiver: Archiver, owner: SimulatedProcess): Task {
    yield* archiver.open();
    for (const loop of archiver.otherLoops()) this.spawn(loop, owner);
    yield* archiver.followLog();
  }
}

/** Runs a task while time stands still. */
export function atOnce<Result>(task: Task<Result>): Result {
  for (;;) {
    const next = task.next();
    if (next.done === true) return next.value;
  }
}
