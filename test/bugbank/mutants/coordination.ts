/** Incidents of expiry, transactions, locks, watches, the quota and feature levels. */

import assert from 'node:assert/strict';

import type * as Kv from '../../../src/core/store/kv/index.ts';
import { decodeChanges } from '../../../src/core/store/kv/model/change.ts';
import type { Operation, Statement } from '../../../src/core/store/kv/operations/index.ts';
import type * as NativePollsModule from '../../../src/core/node/replica/watch/native-polls.ts';
import type { ServerReplyBody } from '../../../src/core/store/wire/client-messages.ts';
import type * as OldLog from '../../core/node/replica/old-log.ts';
import type * as ReplicaWorldModule from '../../support/replica-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const LOG_CLOCK = 'src/core/node/replica/time/log-clock.ts';
const LOCKS = 'src/core/store/kv/locks.ts';
const EXECUTOR = 'src/core/store/kv/operation-executor.ts';
const HISTORY = 'src/core/node/replica/watch/change-history.ts';
const HISTORY_PASS = 'src/core/node/replica/watch/history-pass.ts';
const NATIVE_POLLS = 'src/core/node/replica/watch/native-polls.ts';
const WATCH_POLLS = 'src/core/node/replica/watch/watch-polls.ts';

const ONE = { kind: 'u64', value: 1n } as const;
const ALL_KEYS = { key: '', isPrefix: true };
const ACQUIRE: Operation = {
  kind: 'acquire',
  name: 'l',
  limit: 1,
  ttlMs: 100,
  label: '',
  waits: true,
};

const put = (key: string, ttlMs?: number) =>
  ({ kind: 'put', key, value: ONE, condition: undefined, ttlMs }) as const;

async function machineOf(load: Load) {
  const { KvStateMachine } = await load<typeof Kv>('src/core/store/kv/index.ts');
  const machine = new KvStateMachine();
  machine.apply(0, { kind: 'configure', sessionLimit: 8, oneShotLimit: 64 });
  machine.apply(1, { kind: 'level', level: 2 });
  /** Returns the index of the entry. */
  const execute = (operation: Operation): number => {
    const index = machine.appliedIdx;
    const nonce = new Uint8Array(16).fill(index);
    machine.apply(index, { kind: 'oneShot', nonce, floorIdx: index, operation });
    return index;
  };
  const clock = (logMs: number) =>
    machine.apply(machine.appliedIdx, { kind: 'clock', logMs, wallMs: 0 });
  return { KvStateMachine, machine, execute, clock };
}

async function clusterOf(load: Load) {
  const { ReplicaWorld } = await load<typeof ReplicaWorldModule>('test/support/replica-world.ts');
  const world = new ReplicaWorld(3);
  const leader = world.elect();
  const write = (operation: Operation): void => {
    const node = world.elect();
    const id = node.write(operation);
    world.until(() => node.replies.has(id));
  };
  const exists = (key: string): boolean => world.elect().stateMachine.store.get(key) !== undefined;
  return { world, leader, write, exists };
}

async function nativePollsOf(load: Load) {
  const { NativePolls } = await load<typeof NativePollsModule>(NATIVE_POLLS);
  const store = { stateOfTicket: () => ({ kind: 'gone' }) as const, wrongTypeOf: () => undefined };
  const stateMachine = { appliedIdx: 1, store };
  const polls = new NativePolls({ stateMachine });
  /** Watches all keys from each of the cursors, and returns the responses. */
  const watchFrom = (...cursors: number[]): ServerReplyBody[] => {
    const responses: ServerReplyBody[] = [];
    const sink = { reply: (id: number, body: ServerReplyBody) => (responses[id] = body) };
    for (const [requestId, since] of cursors.entries()) {
      const waiter = { sink, requestId, arrivedAtMs: 0, deadlineAtMs: 100 };
      polls.submit(waiter, { kind: 'watch', selector: ALL_KEYS, since, waitMs: 0 });
    }
    while (polls.hasDue) polls.answer(0);
    return responses;
  };
  return { polls, stateMachine, watchFrom };
}

/** The indices that watches with these cursors report of the entries 1 and 2. */
async function indicesSeenFrom(load: Load, ...cursors: number[]) {
  const { polls, stateMachine, watchFrom } = await nativePollsOf(load);
  for (const index of [1, 2]) polls.onPut(index, 'k', ONE);
  stateMachine.appliedIdx = 3;
  return watchFrom(...cursors).map((response) => {
    const changes = response.kind === 'changes' ? decodeChanges(response.changes) : undefined;
    return changes?.ok && changes.value.map(({ index }) => index);
  });
}

export const COORDINATION_MUTANTS: readonly Mutant[] = [
  {
    id: 78,
    title: 'a TTL counts from the log time before its write',
    takenFrom: 'rule V2',
    edits: [
      {
        file: 'src/core/store/kv/kv-state-machine.ts',
        find: 'this.#nowMs = Math.max(this.#nowMs, command.logMs);',
        replace: `this.#application.advance({ nowMs: this.#nowMs, wallMs: this.#wallMs }, index);
        this.#nowMs = Math.max(this.#nowMs, command.logMs);`,
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const { machine, execute, clock } = await machineOf(load);
      execute(put('k', 100));
      clock(5_000);
      assert.notEqual(machine.store.get('k'), undefined);
    },
  },
  {
    id: 79,
    title: 'a node that leads again counts the time that it never recorded',
    takenFrom: 'rule V4',
    unseenBySimulator:
      'the lead must leave a node and return within its unrecorded time, with a TTL started in between; that did not show in 12 seeds with frequent hand-overs',
    edits: [
      {
        file: LOG_CLOCK,
        find: 'this.#logMs = this.#appendedMs = this.#appendedIdx = 0;',
        replace: 'this.#appendedMs = this.#appendedIdx = 0;',
      },
    ],
    async kill(load) {
      const { world, leader, write, exists } = await clusterOf(load);
      const handOver = (to: typeof leader): void => {
        world.elect().replica.handOver({ to: to.pid, timeoutMs: 1_000 }, () => undefined);
        world.until(() => world.serving() === to);
      };
      write(put('other', 1_000_000));
      world.ticks(300);
      handOver(world.followers(leader)[0]!);
      write(put('k', 1_000));
      world.ticks(2);
      handOver(leader);
      world.ticks(10);
      assert.ok(exists('k'));
    },
  },
  {
    id: 80,
    title: 'the leader appends no clock entry for a key that is due',
    takenFrom: 'redis #15620',
    edits: [
      {
        file: LOG_CLOCK,
        find: 'else if (isAnyDue || hasUnstartedTtls || logMs >= this.#progressAtMs())',
        replace: 'else if (hasUnstartedTtls)',
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const { world, write, exists } = await clusterOf(load);
      write(put('k', 100));
      world.ticks(20);
      assert.ok(!exists('k'));
    },
  },
  {
    id: 81,
    title: 'a snapshot in progress gets an expiry from after its index',
    takenFrom: 'rule V8',
    edits: [
      {
        file: 'src/core/store/kv/table/rows.ts',
        find: `expiry: Expiry): void {
    this.#keep(row);`,
        replace: 'expiry: Expiry): void {',
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const { KvStateMachine, machine, execute, clock } = await machineOf(load);
      execute(put('k', 100));
      const { appliedIdx } = machine;
      const digest = machine.digest();
      const frozen = machine.freeze();
      clock(7);
      const loaded = new KvStateMachine();
      for (let part = frozen.next(); part !== undefined; part = frozen.next()) loaded.load(part);
      loaded.endLoading(appliedIdx);
      assert.equal(loaded.digest(), digest);
    },
  },
  {
    id: 82,
    title: 'an aborted transaction keeps the writes before its failure',
    takenFrom: 'the atomicity of transactions',
    edits: [
      {
        file: EXECUTOR,
        find: "if (reply.kind === 'aborted') return reply;\n    if (!this.#fits(overlay))",
        replace: 'if (!this.#fits(overlay))',
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const { machine, execute } = await machineOf(load);
      const statements: Statement[] = [put('a'), { kind: 'decrement', key: 'b', by: 1n }];
      execute({ kind: 'transaction', checks: [], statements, onError: 'abort' });
      assert.equal(machine.store.keyCount, 0);
    },
  },
  {
    id: 83,
    title: 'the fence of a waiter is its ticket, not the entry that gave it the lock',
    takenFrom: 'rule B1',
    edits: [{ file: LOCKS, find: 'ticket.fence = index;', replace: 'ticket.fence = ticket.id;' }],
    features: ['coordination'],
    async kill(load) {
      const { machine, execute } = await machineOf(load);
      const [holder, waiter] = [execute(ACQUIRE), execute(ACQUIRE)];
      const fence = execute({ kind: 'release', tickets: [holder] });
      assert.deepEqual(machine.store.stateOfTicket(waiter), { kind: 'held', fence });
    },
  },
  {
    id: 84,
    title: 'a release gives the lock to two waiters',
    takenFrom: 'rule B2',
    edits: [
      {
        file: LOCKS,
        find: 'holders.size >= limit) break;',
        replace: 'holders.size > limit) break;',
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const { machine, execute } = await machineOf(load);
      const [holder, , last] = [execute(ACQUIRE), execute(ACQUIRE), execute(ACQUIRE)];
      execute({ kind: 'release', tickets: [holder] });
      assert.equal(machine.store.stateOfTicket(last).kind, 'waiting');
    },
  },
  {
    id: 85,
    title: 'a watch skips the entries of a snapshot that its node loaded',
    takenFrom: 'etcd #18089, rule W6',
    edits: [
      {
        file: WATCH_POLLS,
        find: 'this.#history = new ChangeHistory(appliedIdx, this.#sizes);',
        replace: '',
      },
    ],
    features: ['coordination', 'swaps'],
    async kill(load) {
      const { polls, stateMachine, watchFrom } = await nativePollsOf(load);
      polls.onLoaded((stateMachine.appliedIdx = 9));
      assert.equal(watchFrom(1)[0]?.kind, 'refused');
    },
  },
  {
    id: 86,
    title: 'a full response to a watch ends in the middle of an entry',
    takenFrom: 'python-etcd3 #729, rule W2',
    edits: [{ file: HISTORY, find: 'if (index > lastIdx) {', replace: 'if (index >= lastIdx) {' }],
    features: ['coordination'],
    async kill(load) {
      const { polls, stateMachine, watchFrom } = await nativePollsOf(load);
      const value = { kind: 'bytes', value: new Uint8Array(300_000) } as const;
      for (const key of ['a', 'b']) polls.onPut(1, key, value);
      stateMachine.appliedIdx = 2;
      const [response] = watchFrom(1);
      assert.equal(response?.kind === 'changes' && response.next, 2);
    },
  },
  {
    id: 87,
    title: 'a write is proposed before the level of an old log is raised',
    takenFrom: 'rule O7',
    edits: [
      {
        file: 'src/core/node/replica/requests/feature-levels.ts',
        find: "if (current < LOWEST_SERVED_LEVEL) return 'wait';",
        replace: "if (current < LOWEST_SERVED_LEVEL) return 'admitted';",
      },
    ],
    features: ['old-log', 'uncounted-downtime'],
    async kill(load) {
      const { writeWaitsForTheLevel } = await load<typeof OldLog>(
        'test/core/node/replica/old-log.ts',
      );
      writeWaitsForTheLevel();
    },
  },
  {
    id: 88,
    title: 'a write passes while any of the quota is left',
    takenFrom: 'rule O14',
    edits: [
      {
        file: EXECUTOR,
        find: 'this.#freeBytes() >= LARGEST_KEY_BYTES',
        replace: 'this.#freeBytes() > 0',
      },
    ],
    features: ['redis', 'caches'],
    async kill(load) {
      const { machine, execute } = await machineOf(load);
      execute({ kind: 'setQuota', quotaBytes: 50 });
      execute(put('k'));
      assert.equal(machine.store.keyCount, 0);
    },
  },
  {
    id: 93,
    title: 'a watch gets the earlier changes of another that shares its pass over the history',
    takenFrom: 'rule W9',
    edits: [{ file: HISTORY, find: 'of records.slice(first))', replace: 'of records)' }],
    features: ['coordination'],
    async kill(load) {
      assert.deepEqual(await indicesSeenFrom(load, 1, 2), [[1, 2], [2]]);
    },
  },
  {
    id: 94,
    title: 'a shared pass over the history starts at the cursor of its first watch',
    takenFrom: 'rule W9',
    edits: [
      { file: HISTORY_PASS, find: 'known.since = Math.min(known.since, since);', replace: '' },
    ],
    features: ['coordination'],
    async kill(load) {
      assert.deepEqual(await indicesSeenFrom(load, 2, 1), [[2], [1, 2]]);
    },
  },
];
