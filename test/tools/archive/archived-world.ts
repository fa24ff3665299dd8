/** Replicas in virtual time, with a wall clock that the test sets, and a real archiver on them. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  runArchiver,
  type ArchivedCluster,
  type ArchiveEvent,
} from '../../../src/core/tools/archive/archiver.js';
import { readCatalog } from '../../../src/core/tools/archive/catalog.js';
import {
  archiveSource,
  openCatalog,
  type Moment,
} from '../../../src/core/tools/archive/open-archive.js';
import { OmnikvError } from '../../../src/core/base/errors.js';
import { KvStateMachine } from '../../../src/core/logic/kv/index.js';
import { decodeCommand } from '../../../src/core/logic/kv/operations/command-codec.js';
import type { ClientRequestBody } from '../../../src/core/logic/wire/client-messages.js';
import { RedisWorld } from '../../runtime/replica/redis-world.js';
import { until } from '../../support/until.js';

export const START_MS = Date.parse('2026-01-01T00:00:00Z');
const CLUSTER_ID = '0123456789abcdef0123456789abcdef';

export class StampedWorld {
  wallMs = START_MS;
  readonly world: RedisWorld;

  constructor(distances?: RedisWorld['distances']) {
    const options = { wallMs: () => this.wallMs, redisPartBytes: 1_024 };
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
  reportCount = 0;
  readonly cluster: ArchivedCluster = {
    clusterId: CLUSTER_ID,
    readLog: async (fromIdx) => {
      const answer = await Promise.resolve(this.ask({ kind: 'decidedLog', fromIdx }));
      if (answer.kind !== 'decidedLog') throw new Error(answer.kind);
      return answer;
    },
    saveSnapshot: async (file) => {
      const answer = await Promise.resolve(this.ask({ kind: 'snapshot' }));
      if (answer.kind !== 'snapshotMade') throw new Error(answer.kind);
      const bytes = this.world.node(answer.node).snapshots.files.get(answer.snapshotIdx)!;
      writeFileSync(file, bytes, { mode: 0o600 });
      return { snapshotIdx: answer.snapshotIdx, sizeBytes: bytes.length };
    },
    report: async () => void (this.reportCount += await Promise.resolve(1)),
  };

  /** Runs an archiver until it is up to date, then `work`, and then stops it. */
  async follow(
    work: () => unknown = () => undefined,
    { keepMs = 1e12, cluster = this.cluster } = {},
  ): Promise<void> {
    const stop = new AbortController();
    const earlierCount = this.events.length;
    const onEvent = (event: ArchiveEvent): void => void this.events.push(event);
    const options = { directory: this.directory, keepMs, signal: stop.signal, onEvent, pollMs: 1 };
    let hasEnded = false;
    const running = runArchiver(cluster, options).finally(() => (hasEnded = true));
    running.catch(() => undefined);
    try {
      const isCurrent = () =>
        this.events.slice(earlierCount).some(({ kind }) => kind === 'current');
      await until(() => hasEnded || isCurrent(), 'the archiver to be up to date');
      if (isCurrent()) await work();
    } finally {
      stop.abort();
      await running;
    }
  }

  /** Waits until a running archiver has reached the world's present. */
  async caughtUp(): Promise<void> {
    await until(() => {
      const last = readCatalog(this.directory).ranges.at(-1);
      return last?.toIdx === this.state.idx && last.toMs >= this.wallMs;
    }, 'the archiver to catch up');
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
  const source = await archiveSource(openCatalog(directory), moment);
  const stateMachine = new KvStateMachine();
  for (const part of source.parts()) stateMachine.load(part);
  stateMachine.endLoading(source.snapshotIdx);
  const state = { idx: source.snapshotIdx, digest: stateMachine.digest() };
  return { state, store: stateMachine.store, warnings: source.warnings };
}
