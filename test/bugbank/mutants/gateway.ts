/** Mutants of the gateway's behaviour in an outage, among costly users and for idle workers. */

import assert from 'node:assert/strict';

import { tcpEndpoint } from '../../../src/core/base/endpoint.ts';
import type * as Errors from '../../../src/core/base/errors.ts';
import type * as EmptyPops from '../../features/redis/gateway/empty-pop-scenarios.ts';
import type * as Simulated from '../../features/redis/gateway/simulated-gateway.ts';
import type { Load, Mutant } from '../mutant.ts';

const NOT_SHOWN = 'no seed with gateways has shown it';

const emptyPopsOf = (load: Load) =>
  load<typeof EmptyPops>('test/features/redis/gateway/empty-pop-scenarios.ts');

async function gatewayOf(load: Load) {
  const { SimulatedCluster } = await load<typeof Simulated>(
    'test/features/redis/gateway/simulated-gateway.ts',
  );
  const cluster = new SimulatedCluster('mutants');
  return { cluster, gateway: cluster.startGateway() };
}

/** Sends a command while every request fails with `code` for a moment. */
async function replyDespite(load: Load, code: Errors.OmnikvError['code'], command: string) {
  const { OmnikvError } = await load<typeof Errors>('src/core/base/errors.ts');
  const { cluster, gateway } = await gatewayOf(load);
  gateway.intercept = () => new OmnikvError(code, 'injected');
  const replies = gateway.connect().send(command);
  await cluster.pass(300);
  gateway.intercept = () => undefined;
  return (await cluster.until(replies))[0];
}

export const GATEWAY_MUTANTS: readonly Mutant[] = [
  {
    id: 132,
    title: 'a gateway reports a lost quorum because a request has waited in a queue',
    takenFrom: 'rule G30',
    edits: [
      {
        file: 'src/features/redis/gateway/requests/failures.ts',
        find: "return code === 'OMNIKV_TIMEOUT' || code",
        replace: 'return code',
      },
    ],
    unseenBySimulator: NOT_SHOWN,
    kill: async (load) => assert.equal(await replyDespite(load, 'OMNIKV_TIMEOUT', 'INCR a'), 1),
  },
  {
    id: 133,
    title: "a worker's script fails without a quorum, so its job is marked as failed",
    takenFrom: 'rule G31',
    edits: [
      {
        file: 'src/features/redis/gateway/requests/outage-policy.ts',
        find: 'if (commands.some(isWorkerCommand)) return true;',
        replace: '',
      },
    ],
    features: ['gateways'],
    async kill(load) {
      assert.equal(await replyDespite(load, 'OMNIKV_NO_QUORUM', 'EVAL return(7) 0'), 7);
    },
  },
  {
    id: 134,
    title: "one user's costly patterns make another user's PUBLISH fail",
    takenFrom: 'rule G32',
    edits: [
      {
        file: 'src/features/redis/engine/commands/pattern-count.ts',
        find: 'if (error !== EXHAUSTED) throw error;',
        replace: 'context.charge(Number.MAX_SAFE_INTEGER);',
      },
    ],
    unseenBySimulator: 'the simulated gateways have no users',
    async kill(load) {
      const { gateway } = await gatewayOf(load);
      const costly = await gateway.logIn(await gateway.addUser('greedy'));
      const pattern = `*${`[${'q'.repeat(497)}0-9]`.repeat(40)}x`;
      await costly.run(...Array.from({ length: 40 }, (_, at) => `PSUBSCRIBE ${pattern}${at}`));
      assert.deepEqual(await gateway.connect().run(`PUBLISH ${'0123456789'.repeat(20)} paid`), [0]);
    },
  },
  {
    id: 200,
    title: 'a pop that is tried as a read hands out an element without removing it',
    takenFrom: 'rule G56',
    edits: [
      {
        file: 'src/features/redis/engine/execution/unit-context.ts',
        find: "if (mode !== 'round') throw new DiscardError(WOULD_WRITE);\n    assertEffect(",
        replace: 'assertEffect(',
      },
    ],
    features: ['redis'],
    kill: async (load) => (await emptyPopsOf(load)).takesAnElementOnce(),
  },
  {
    id: 1976,
    title: 'a script that must write is answered from its read',
    takenFrom: 'rule G56',
    edits: [
      {
        file: 'src/features/redis/gateway/pipeline/empty-pops.ts',
        find: 'answer.results.some(wouldWrite)',
        replace: 'false',
      },
    ],
    features: ['gateway-functions'],
    kill: async (load) => (await emptyPopsOf(load)).takesAnElementOnce(),
  },
  {
    id: 201,
    title: 'waiters are served in the order in which their first attempts were answered',
    takenFrom: 'rule G56',
    edits: [
      {
        file: 'src/features/redis/gateway/events/line.ts',
        find: 'if (!this.#isSorted)',
        replace: 'if (false)',
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await emptyPopsOf(load)).keepsItsPlace(),
  },
  {
    id: 1703,
    title: 'a gateway without a quorum closes a connection whose write is in doubt',
    takenFrom: 'rule G6',
    edits: [
      {
        file: 'src/features/redis/gateway/gateway/gateway-connection.ts',
        find: 'this.#pipeline.hasWriteInDoubt',
        replace: 'false',
      },
    ],
    features: ['gateways'],
    async kill(load) {
      const { cluster, gateway } = await gatewayOf(load);
      for (const [at, each] of [gateway, cluster.startGateway()].entries())
        each.gateway.announce(tcpEndpoint(`g${at}`, 6379));
      const client = await gateway.logIn(await gateway.addUser('till'));
      await cluster.pass(2_000);
      for (const pid of cluster.world.pids) cluster.world.stop(pid);
      const replies = client.send('INCR n');
      await cluster.pass(9_000);
      for (const pid of cluster.world.pids) cluster.world.resume(pid);
      assert.deepEqual(await cluster.until(replies), [1]);
    },
  },
];
