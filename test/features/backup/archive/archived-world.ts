/** Replicas in virtual time, with a wall clock that the test sets, and a real archiver on them. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  runArchiver,
  type FollowOptions,
} from '../../../../src/features/backup/archive/follow-cluster.ts';
import {
  archiveSource,
  openCatalog,
  type ArchiveEvent,
  type Moment,
} from '../../../../src/features/backup/archive/index.ts';
import type { ArchivedCluster } from '../../../../src/features/backup/archive/model/ports.ts';
import { awaited } from '../../../../src/features/backup/archive/real-store.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import { unpackEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/index.ts';
import { decodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { ClientRequestBody } from '../../../../src/core/store/wire/client-messages.ts';
import { RedisWorld } from '../../redis/replica/redis-world.ts';
import { until } from '../../../support/until.ts';

export const START_MS = Date.parse('2026-01-01T00:00:00Z');
const CLUSTER_ID = '0123456789abcdef0123456789abcdef';

const done = <Result>(result: Result) => awaited(Promise.resolve(result));

export class StampedWorld {
  wallMs = START_MS;
  readonly world: RedisWorld;

  constructor(distances?: RedisWorld['distances']) {
    const options = { wallMs: () => this.wallMs, partBytes: 1_024 };
    this.world = new RedisWorld(options, 3, distances);
  }

  /** Repeats the request while the leader is beginning to stamp, as a client does. */
  ask(body: ClientRequestBody) {
    const { world } = this;
    for (;;) {
      const leader = world.elect();
      const answer = world.answer(leader, leader.ask(body));
      if (answer.kind !== 'refused') return answer;
      if (answer.code !== 'OMNIKV_OVERLOADED') throw new OmnikvError(answer.code, answer.message);
    }
  }

  put(key: string, value: string): void {
    const { leader } = this.world;
    const operation = { kind: 'put', key, value: { kind: 'text', value } } as const;
    this.world.answer(leader, leader.write({ ...operation, condition: undefined }));
  }

  /** The leader's decided commands from this index on. */
  commands(fromIdx = 0) {
    return this.world.leader.omniPaxos.readDecided(fromIdx).map((entry) => {
      const decoded = decodeCommand(entry);
      if (!decoded.ok) throw new Error(decoded.error.reason);
      return decoded.value;
    });
  }

  get stamps(): number[] {
    return this.commands().flatMap((command) => (command.kind === 'stamp' ? command.wallMs : []));
  }
}

export class ArchivedWorld extends StampedWorld {
  readonly root = mkdtempSync(join(tmpdir(), 'omnikv-archive-'));
  readonly directory = join(this.root, 'archive');
  readonly events: ArchiveEvent[] = [];
  readonly cluster: ArchivedCluster = {
    clusterId: CLUSTER_ID,
    readLog: (fromIdx) => {
      const answer = this.ask({ kind: 'decidedLog', fromIdx });
      if (answer.kind !== 'decidedLog') throw new Error(answer.kind);
      const entries = unpackEntries(answer.entries);
      if (!entries.ok) throw new Error(entries.error.reason);
      return done({ ...answer, entries: entries.value, connectionCount: 1 });
    },
    openSnapshot: () => {
      const answer = this.ask({ kind: 'snapshot' });
      if (answer.kind !== 'snapshotMade') throw new Error(answer.kind);
      const { node, snapshotIdx } = answer;
      const chunks = [this.world.node(node).snapshots.files.get(snapshotIdx)!];
      return done({ snapshotIdx, next: () => done(chunks.shift()), close: () => undefined });
    },
    report: () => done(undefined),
  };

  /** Runs an archiver until it is up to date, then `work`, and then stops it. */
  async follow(
    work: (hasEnded: () => boolean) => unknown = () => undefined,
    {
      cluster = this.cluster,
      ...changes
    }: Partial<FollowOptions & { cluster: ArchivedCluster }> = {},
  ): Promise<void> {
    const stop = new AbortController();
    const earlierCount = this.events.length;
    const onEvent = (event: ArchiveEvent): void => void this.events.push(event);
    const options = {
      location: this.directory,
      keepMs: 1e12,
      maxBytes: Infinity,
      signal: stop.signal,
      onEvent,
      pace: { ...PACE, pollMs: 2 },
      clocks: { wallMs: () => this.wallMs, uptimeMs: () => this.wallMs - START_MS },
      ...changes,
    };
    let hasEnded = false;
    const running = runArchiver(() => cluster, options).finally(() => (hasEnded = true));
    running.catch(() => undefined);
    try {
      const isCurrent = () =>
        this.events.slice(earlierCount).some(({ kind }) => kind === 'current');
      await until(() => hasEnded || isCurrent(), 'the archiver to be up to date');
      if (isCurrent()) await work(() => hasEnded);
    } finally {
      stop.abort();
      await running;
    }
  }

  get state(): { idx: number; digest: string } {
    const { stateMachine } = this.world.leader;
    return { idx: stateMachine.appliedIdx, digest: stateMachine.digest() };
  }

  dispose(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}

export async function restored(directory: string, moment: Moment = { kind: 'latest' }) {
  const source = await archiveSource(await openCatalog(directory), moment);
  const stateMachine = new KvStateMachine();
  for (const part of source.parts()) stateMachine.load(part);
  stateMachine.endLoading(source.snapshotIdx);
  const state = { idx: source.snapshotIdx, digest: stateMachine.digest() };
  return { state, store: stateMachine.store, warnings: source.warnings };
}
