/** Incidents of snapshots and the trimmed log (D25, D33, P9). */

import assert from 'node:assert/strict';

import type * as Kv from '../../../src/core/store/kv/index.ts';
import type { Command } from '../../../src/core/store/kv/operations/command.ts';
import type { Operation } from '../../../src/core/store/kv/operations/index.ts';
import type * as CrashStates from '../../support/crash-states.ts';
import type * as Replicas from '../../support/replica-world.ts';
import type * as Bench from '../../support/storage-bench.ts';
import type * as Snapshots from '../../support/write-snapshot.ts';
import type * as Distant from '../../lab/simulator/distant-learner.ts';
import type { Load, Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const CONFIGURE: Command = { kind: 'configure', sessionLimit: 4, oneShotLimit: 4 };
const REGISTER: Command = { kind: 'register', nonce: new Uint8Array(16).fill(7) };

type Log = Awaited<ReturnType<Bench.StorageBench['create']>>;

interface Opened {
  readonly bench: Bench.StorageBench;
  readonly log: Log;
  readonly snapshots: typeof Snapshots;
}

/** A log of `count` entries, all decided up to `decidedIdx`. */
async function logOf(load: Load, count: number, decidedIdx: number): Promise<Opened> {
  const { StorageBench, entry } = await load<typeof Bench>('test/support/storage-bench.ts');
  const snapshots = await load<typeof Snapshots>('test/support/write-snapshot.ts');
  const bench = new StorageBench();
  const log = await bench.create();
  const entries = Array.from({ length: count }, (_, i) => entry(`old ${i}`));
  log.submit([
    { kind: 'appendOnPrefix', fromIdx: 0, entries },
    { kind: 'setDecidedIdx', idx: decidedIdx },
  ]);
  await log.flush();
  return { bench, log, snapshots };
}

const put = (key: string): Operation => {
  return { kind: 'put', key, value: { kind: 'u64', value: 1n }, condition: undefined };
};

function request(sequence: number, operation = put(`k${sequence}`)): Command {
  return { kind: 'request', sessionId: 1, sequence, operation };
}

/**
 * Copies the state after `before` through a snapshot that is read while `during` is applied.
 * Returns the copy, and the digest that it should have.
 */
async function copyOf(
  load: Load,
  before: readonly Command[],
  during: readonly Command[] = [],
): Promise<{ readonly copy: Kv.KvStateMachine; readonly digest: string }> {
  const { KvStateMachine } = await load<typeof Kv>('src/core/store/kv/index.ts');
  const [machine, copy] = [new KvStateMachine(), new KvStateMachine()];
  before.forEach((command, idx) => machine.apply(idx, command));
  const digest = machine.digest();
  const frozen = machine.freeze();
  during.forEach((command, at) => machine.apply(before.length + at, command));
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) copy.load(part);
  copy.endLoading(before.length);
  return { copy, digest };
}

export const SNAPSHOT_MUTANTS: readonly Mutant[] = [
  {
    id: 6,
    title: 'replay skips truncations at or below the snapshot',
    takenFrom: 'etcd #22442',
    unseenBySimulator:
      'not found in dozens of seeds: none restarts from a log that was truncated right at its snapshot',
    edits: [
      {
        file: 'src/core/log/storage/format/stored-state.ts',
        find: `state.acceptedIdx = operation.fromIdx + operation.entryCount;`,
        replace: `state.acceptedIdx = Math.max(
        operation.fromIdx + operation.entryCount,
        operation.fromIdx <= state.snapshotIdx ? state.acceptedIdx : 0,
      );`,
      },
    ],
    async kill(load) {
      const { bench, log, snapshots } = await logOf(load, 8, 4);
      const { entry, texts } = await load<typeof Bench>('test/support/storage-bench.ts');
      await snapshots.writeSnapshot(log.snapshots, 4);
      log.submit([{ kind: 'setSnapshot', snapshotIdx: 4, compactedIdx: 4 }]);
      log.submit([{ kind: 'appendOnPrefix', fromIdx: 4, entries: [entry('new')] }]);
      await log.close();
      const again = await bench.open();
      assert.deepEqual(texts(again.entries(4, again.state().acceptedIdx)), ['new']);
    },
  },
  {
    id: 10,
    title: 'a snapshot is renamed before its data is synced',
    takenFrom: 'etcd; raft-wal, ALICE',
    edits: [
      {
        file: 'src/core/log/storage/snapshot/snapshot-writer.ts',
        find: `yield (done) => written.sync(done);`,
        replace: `void written;`,
      },
      {
        file: 'src/core/log/storage/snapshot/buffered-large-file.ts',
        find: `if (error === undefined && !this.#isHalted()) this.#handle.sync(done);
      else done(error);`,
        replace: `done(error);`,
      },
    ],
    async kill(load) {
      const { bench, log, snapshots } = await logOf(load, 8, 8);
      const { StorageBench } = await load<typeof Bench>('test/support/storage-bench.ts');
      const { worstCase } = await load<typeof CrashStates>('test/support/crash-states.ts');
      await snapshots.writeSnapshot(log.snapshots, 8);
      log.submit([{ kind: 'setSnapshot', snapshotIdx: 8, compactedIdx: 8 }]);
      await log.flush();
      const after = await StorageBench.after(worstCase(bench.fileSystem)).open();
      const found = await snapshots.readSnapshot(after.snapshots, 8);
      assert.deepEqual(Buffer.from(found), Buffer.concat(snapshots.snapshotChunks(8)));
    },
  },
  {
    id: 35,
    title: 'trimming below an applied index without a snapshot',
    takenFrom: 'P9',
    unseenBySimulator: 'no caller names a snapshot too early: this is the second guard',
    edits: [
      {
        file: 'src/core/log/storage/snapshot/snapshot-keeper.ts',
        find: `assert(this.has(snapshotIdx), 'a snapshot is on the disk before the log names it');`,
        replace: ``,
      },
    ],
    async kill(load) {
      const { log } = await logOf(load, 8, 8);
      assert.throws(() => log.submit([{ kind: 'setSnapshot', snapshotIdx: 8, compactedIdx: 8 }]));
    },
  },
  {
    id: 18,
    title: 'the session table is not in the snapshot',
    takenFrom: 'K1',
    edits: [
      {
        file: 'src/core/store/kv/frozen-state.ts',
        find: `for (const some of slicesOf(sessions, (session) => replySizeBytes(session.lastReply))) {`,
        replace: `for (const some of slicesOf(sessions.slice(0, 0), (session) => replySizeBytes(session.lastReply))) {`,
      },
    ],
    async kill(load) {
      const { copy } = await copyOf(load, [CONFIGURE, REGISTER, request(1)]);
      assert.equal(copy.findReply(request(1))?.kind, 'executed');
    },
  },
  {
    id: 29,
    title: 'trimming below what a lagging peer needs',
    takenFrom: 'camunda #4451',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/decided-transfer.ts',
        find: `if (snapshot === undefined) return undefined;`,
        replace: `if (snapshot === undefined || isAnswer) return undefined;`,
      },
    ],
    scenarios: ['snapshot-takeover'],
    async kill(load) {
      const { StepNode, ballot } = await loadSteps(load);
      const node = new StepNode().follow(ballot(1, 1), ['a', 'b', 'c'], 3);
      node.disk.snapshots.set(3, ['a', 'b', 'c']);
      const info = { snapshotIdx: 3, layout: 1, digest: 7, chunkCount: 2, sizeBytes: 9 };
      node.input(() => node.omniPaxos.compact(info, 3)).sent();
      node.receive(3, { kind: 'decidedRequest', fromIdx: 1 });
      assert.equal(node.sentOf('snapshotOffer', 3).length, 1);
    },
  },
  {
    id: 60,
    title: "a snapshot's sessions are newer than its rows",
    takenFrom: 'K1: entries behind it would count as executed',
    edits: [
      {
        file: 'src/core/store/kv/kv-state-machine.ts',
        find: `Array.from(sessions.sessions(), (session) => ({ ...session }))`,
        replace: `[...sessions.sessions()]`,
      },
    ],
    async kill(load) {
      const { copy } = await copyOf(load, [CONFIGURE, REGISTER, request(1)], [request(2)]);
      assert.equal(copy.findReply(request(2)), undefined);
    },
  },
  {
    id: 61,
    title: 'a free row that is reused during a snapshot is not preserved for it',
    takenFrom: 'D25',
    edits: [
      {
        file: 'src/core/store/kv/table/rows.ts',
        find: `const row = this.#firstFree;
    this.#keep(row);`,
        replace: `const row = this.#firstFree;`,
      },
    ],
    async kill(load) {
      const remove = request(2, { kind: 'delete', keys: ['k1'] });
      const before = [CONFIGURE, REGISTER, request(1), remove];
      const { copy, digest } = await copyOf(load, before, [request(3)]);
      assert.equal(copy.digest(), digest);
    },
  },
  {
    id: 62,
    title: 'the log is trimmed before it names the snapshot on the disk',
    takenFrom: 'D33',
    edits: [
      {
        file: 'src/core/log/storage/snapshot/log-trimmer.ts',
        find: `this.#isBusy || trim.position > this.#provenPosition`,
        replace: `this.#isBusy`,
      },
    ],
    async kill(load) {
      const { bench, log, snapshots } = await logOf(load, 4, 4);
      const { entry } = await load<typeof Bench>('test/support/storage-bench.ts');
      for (let idx = 4; idx < 10; idx++) {
        log.submit([{ kind: 'appendOnPrefix', fromIdx: idx, entries: [entry('x'.repeat(2_000))] }]);
        await log.flush();
      }
      const segments = (): readonly string[] => bench.fileSystem.list('/data/log');
      const before = segments();
      await snapshots.writeSnapshot(log.snapshots, 9);
      log.submit([
        { kind: 'setDecidedIdx', idx: 10 },
        { kind: 'setSnapshot', snapshotIdx: 9, compactedIdx: 9 },
      ]);
      log.snapshots.removeCovered();
      for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
      assert.deepEqual(segments(), before);
    },
  },
  {
    id: 63,
    title: 'installing a snapshot truncates the accepted entries after it',
    takenFrom: 'X4; right in Raft: hashicorp/raft #704',
    unseenBySimulator: 'the entries are lost only if every other disk that has them is lost too',
    edits: [
      {
        file: 'src/core/log/omnipaxos/log/replicated-log.ts',
        find: `    if (snapshotIdx >= this.#acceptedIdx) {`,
        replace: `    if (snapshotIdx < this.#acceptedIdx) {
      this.#submit([{ kind: 'appendOnPrefix', fromIdx: snapshotIdx, entries: [] }]);
    }
    if (snapshotIdx > 0) {`,
      },
    ],
    scenarios: ['snapshots'],
    async kill(load) {
      const { StepNode, ballot } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode().follow(n, ['a', 'b', 'c', 'd'], 1);
      node.disk.snapshots.set(3, ['a', 'b', 'c']);
      const snapshot = { snapshotIdx: 3, layout: 1, digest: 7, chunkCount: 2, sizeBytes: 9 };
      const decided = { isAnswer: true, decidedIdx: 3, decidedRound: n };
      node.input(() => {
        node.omniPaxos.installSnapshot(3, { kind: 'snapshotOffer', snapshot, ...decided });
      });
      assert.equal(node.omniPaxos.getAcceptedIdx(), 4);
    },
  },
  {
    id: 74,
    title: 'a leader whose whole log is trimmed sends a follower nothing until the next write',
    takenFrom: 'openraft #1828',
    unseenBySimulator:
      'the simulated clients keep writing, and a node keeps log below its own snapshots (L7)',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `      offerSnapshot(this.#context, pid);`,
        replace: `      if (log.compactedIdx < log.acceptedIdx) offerSnapshot(this.#context, pid);`,
      },
    ],
    unseenBySearch:
      'the bug only delays the follower, which asks for the snapshot after a later heartbeat',
    async kill(load) {
      const { StepNode, promise } = await loadSteps(load);
      const node = new StepNode();
      const n = node.leadAndBeReady();
      node.append('a', 'b').receiveAllAccepted(1, n);
      node.disk.snapshots.set(2, ['a', 'b']);
      const info = { snapshotIdx: 2, layout: 1, digest: 7, chunkCount: 2, sizeBytes: 9 };
      node.input(() => node.omniPaxos.compact(info, 2)).sent();
      node.receive(3, promise(n));
      assert.equal(node.sentOf('snapshotOffer', 3).length, 1);
    },
  },
  {
    id: 77,
    title: 'a node sends its damaged snapshot again and again, and a lagging node never catches up',
    takenFrom: 'D42',
    unseenBySimulator:
      'the damage must hit a snapshot that a peer then fetches; test/lab/simulator/snapshots.slow.test.ts scripts that',
    edits: [
      {
        file: 'src/core/node/replica/snapshot/stored-snapshot.ts',
        find: `else if (isIntactChunk(bytes, info.snapshotIdx, number)) done(bytes);`,
        replace: `else if (bytes.length > 0) done(bytes);`,
      },
    ],
    async kill(load) {
      const replicas = await load<typeof Replicas>('test/support/replica-world.ts');
      const world = new replicas.ReplicaWorld(3, { pointBytes: 400, keptBytes: 100 });
      const leader = world.elect();
      const [behind, other] = world.followers(leader);
      world.crash(behind!.pid);
      for (let i = 1; i <= 40; i++) {
        leader.oneShot(i, put(`k${i}`));
        world.ticks(3);
      }
      world.ticks(20);
      world.crash(other!.pid);
      for (const file of leader.snapshots.files.values()) file[40]! ^= 1;
      world.restart(behind!.pid);
      world.until(() => world.node(behind!.pid).stateMachine.store.keyCount === 40);
    },
  },
  {
    id: 366,
    title: 'a distant learner asks for every snapshot just after it has been replaced',
    takenFrom: 'omnikv 0.6.0, rule X9',
    edits: [
      {
        file: 'src/core/node/replica/snapshot/snapshot-source.ts',
        find: 'request.snapshotIdx < (info?.snapshotIdx ?? 0)',
        replace: 'false',
      },
    ],
    unseenBySimulator: 'few seeds have a lone member, long links and a fast writer together',
    async kill(load) {
      (await load<typeof Distant>('test/lab/simulator/distant-learner.ts')).joinsBusyLoneMember();
    },
  },
];
