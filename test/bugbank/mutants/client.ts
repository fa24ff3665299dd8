/** Client bugs: wrong conclusions from a response or its absence, and wrong retries. */

import assert from 'node:assert/strict';

import type * as OneShotModule from '../../../src/core/client/exchanges/one-shot-exchange.ts';
import type { Operation } from '../../../src/core/store/kv/operations/index.ts';
import type * as FakeClusterModule from '../../core/client/fake-cluster.ts';
import type { FakeCluster, FakeNode } from '../../core/client/fake-cluster.ts';
import type { Load, Mutant } from '../mutant.ts';

const DISPATCHER = 'src/core/client/dispatch/dispatcher.ts';
const ONE_SHOT = 'src/core/client/exchanges/one-shot-exchange.ts';
const INCREMENT: Operation = { kind: 'increment', key: 'n', by: 1n };

type Module = typeof FakeClusterModule;

/** A cluster whose first node, the leader, handles requests as the script says. */
async function clusterOf(
  load: Load,
  scriptOf: (module: Module) => FakeNode['script'],
): Promise<FakeCluster> {
  const module = await load<Module>('test/core/client/fake-cluster.ts');
  const cluster = new module.FakeCluster();
  cluster.node(1).script = scriptOf(module);
  return cluster;
}

/** The code of the error that the call ends with. */
async function codeOf(cluster: FakeCluster, call: Promise<unknown>): Promise<unknown> {
  const error = await cluster.time.until(call.catch((cause: unknown) => cause));
  return error instanceof Error && 'code' in error ? error.code : undefined;
}

const counterOf = ({ machine }: FakeCluster): unknown => machine.store.get('n')?.value.value;

export const CLIENT_MUTANTS: readonly Mutant[] = [
  {
    id: 52,
    title: 'a write whose connection broke is reported as failed',
    takenFrom: 'C4',
    edits: [
      {
        file: DISPATCHER,
        find: `    for (const call of ended.sent) {
      call.exchange.attemptLost();`,
        replace: `    for (const call of ended.sent) {
      call.exchange.attemptRefused();`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, () => () => ({ kind: 'executeAndBreak' }));
      const call = cluster.connect({ deadlineMs: 100 }).execute(INCREMENT);
      assert.equal(await codeOf(cluster, call), 'OMNIKV_UNKNOWN_OUTCOME');
    },
  },
  {
    id: 53,
    title:
      'a rejected retry is reported as a failure, although the first attempt may have taken effect',
    takenFrom: 'C4',
    edits: [
      {
        file: DISPATCHER,
        find: `if (action === 'fail' && !call.exchange.isInDoubt) {`,
        replace: `if (action === 'fail') {`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, ({ answerOf, refused }) => (_request, count) => {
        return count === 1 ? { kind: 'executeAndBreak' } : answerOf(refused('OMNIKV_DISK_FULL'));
      });
      const call = cluster.connect({ deadlineMs: 100 }).execute(INCREMENT);
      assert.equal(await codeOf(cluster, call), 'OMNIKV_UNKNOWN_OUTCOME');
    },
  },
  {
    id: 54,
    title: 'a server\'s "unknown" is treated as "not executed"',
    takenFrom: 'C4',
    edits: [
      {
        file: DISPATCHER,
        find: `      // The server does not know the outcome either. A retry may reveal it.
      call.exchange.attemptLost();`,
        replace: `      call.exchange.attemptRefused();`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, () => () => ({ kind: 'executeAndForget' }));
      const call = cluster.connect({ deadlineMs: 100 }).execute(INCREMENT);
      assert.equal(await codeOf(cluster, call), 'OMNIKV_UNKNOWN_OUTCOME');
    },
  },
  {
    id: 55,
    title: 'a retry gets a new sequence number',
    takenFrom: 'K5',
    edits: [
      {
        file: 'src/core/client/exchanges/session.ts',
        find: `    this.#isInDoubt ||= this.#isAwaiting;`,
        replace: `    if (this.#isAwaiting) this.#sequence += 1;
    this.#isInDoubt ||= this.#isAwaiting;`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, () => (_request, count) => {
        return { kind: count === 2 ? 'executeAndBreak' : 'serve' };
      });
      await cluster.time.until(cluster.connect().increment('n'));
      assert.equal(counterOf(cluster), 1n);
    },
  },
  {
    id: 56,
    title:
      'the next write reuses the sequence number of one with an unknown outcome, and gets its reply',
    takenFrom: 'K5',
    edits: [
      {
        file: 'src/core/client/exchanges/session.ts',
        find: `    this.#spend();
    return 'unknown';`,
        replace: `    this.#end();
    return 'unknown';`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, () => (_request, count) => {
        return { kind: count === 2 ? 'executeAndBeSilent' : 'serve' };
      });
      const client = cluster.connect({ deadlineMs: 100, maxSessions: 1 });
      await codeOf(cluster, client.increment('n', 1n));
      assert.equal(await cluster.time.until(client.increment('n', 10n)), 11n);
    },
  },
  {
    id: 57,
    title:
      'a retry with an idempotency key uses a newer floor, and is executed again after its key was evicted',
    takenFrom: 'K7',
    edits: [
      {
        file: ONE_SHOT,
        find: `    this.#floorIdx ??= floorIdx;`,
        replace: `    this.#floorIdx = floorIdx;`,
      },
    ],
    async kill(load) {
      const { OneShotExchange } = await load<typeof OneShotModule>(ONE_SHOT);
      const settle = { resolve: () => undefined, reject: () => undefined };
      const nonce = new Uint8Array(16);
      const oneShot = new OneShotExchange(INCREMENT, undefined, () => nonce, settle);
      assert.deepEqual(oneShot.body(1), oneShot.body(9));
    },
  },
  {
    id: 58,
    title: 'a client keeps asking a node that cannot reach the leader',
    takenFrom: 'C9',
    edits: [
      {
        file: 'src/core/client/dispatch/routing.ts',
        find: `    if (this.pids[this.#turn] === pid) this.#turn = (this.#turn + 1) % this.pids.length;\n`,
        replace: '',
      },
      {
        file: 'src/core/client/dispatch/outcome.ts',
        find: `    case 'OMNIKV_TIMEOUT':
      return 'askAnother';
    case 'OMNIKV_OVERLOADED':`,
        replace: `    case 'OMNIKV_TIMEOUT':
    case 'OMNIKV_OVERLOADED':`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, () => () => ({ kind: 'beSilent' }));
      for (const node of cluster.nodes.values()) node.leaderHint = 0;
      cluster.leader = 3;
      const client = cluster.connect({ deadlineMs: 100 });
      await codeOf(cluster, client.increment('n'));
      assert.equal(await codeOf(cluster, client.increment('n')), undefined);
    },
  },
  {
    id: 59,
    title: 'closing a handle reports sent requests as failed',
    takenFrom: 'C4',
    edits: [
      {
        file: DISPATCHER,
        find: `      if (call.exchange.isInDoubt) this.#fail(call);
      else this.#end(call, closedError());`,
        replace: `      this.#end(call, closedError());`,
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load, () => () => ({ kind: 'executeAndBeSilent' }));
      const client = cluster.connect();
      const call = client.execute(INCREMENT);
      await cluster.time.pass(20);
      client.close();
      assert.equal(await codeOf(cluster, call), 'OMNIKV_UNKNOWN_OUTCOME');
    },
  },
];
