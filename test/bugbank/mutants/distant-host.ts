/** Incidents of work that is repeated although it makes progress (R14), and of an overload that lasts (G98). */

import assert from 'node:assert/strict';

import type * as Simulator from '../../../src/lab/gateway-simulator/simulate-seed.ts';
import type { Mutant } from '../mutant.ts';

const LEARNER = 'src/core/log/omnipaxos/roles/learner.ts';
const FETCHER = 'src/core/node/replica/snapshot/snapshot-fetcher.ts';
const features = ['distant-host'] as const;
/** In both seeds, the link has 2 Mbit/s and two members are behind it. */
const JOINS_BY_SNAPSHOT = 17_002n;
const JOINS_BY_LOG = 17_008n;

/** The run of each loaded simulator and seed, so that the unchanged source runs a seed only once. */
const runs = new WeakMap<object, Map<bigint, ReturnType<typeof Simulator.simulateSeed>>>();

function noticedBy(seed: bigint): Pick<Mutant, 'features' | 'kill'> {
  return {
    features,
    async kill(load) {
      const { simulateSeed } = await load<typeof Simulator>(
        'src/lab/gateway-simulator/simulate-seed.ts',
      );
      const known = runs.get(simulateSeed) ?? new Map<bigint, ReturnType<typeof simulateSeed>>();
      const run = known.get(seed) ?? simulateSeed({ seed, features });
      runs.set(simulateSeed, known.set(seed, run));
      assert.deepEqual((await run).verdict, { kind: 'passed' });
    },
  };
}

export const DISTANT_HOST_MUTANTS: readonly Mutant[] = [
  {
    id: 1500,
    title: 'a client gives up on a node because its ping waits behind its own large request',
    takenFrom: 'happn #158',
    edits: [
      {
        file: 'src/core/transport/receipts.ts',
        find: 'this.#sentAtMs = nowMs;',
        replace: 'return false;',
      },
    ],
    ...noticedBy(JOINS_BY_SNAPSHOT),
  },
  {
    id: 1501,
    title: 'a learner asks again for entries that are still arriving',
    takenFrom: 'R14',
    edits: [
      { file: LEARNER, find: "&& this.#stage !== 'snapshot'", replace: '&& false' },
      { file: LEARNER, find: ' + this.#delayTicks(timeoutTicks)', replace: '' },
    ],
    ...noticedBy(JOINS_BY_LOG),
  },
  {
    id: 1502,
    title: 'a chunk of a snapshot times out while it waits behind the earlier ones',
    takenFrom: 'etcd #3568',
    edits: [
      { file: FETCHER, find: '(isFlowing || ', replace: '(' },
      {
        file: FETCHER,
        find: 'Math.max(atMs, this.#arrivals.get(to)?.atMs ?? atMs)',
        replace: 'atMs',
      },
    ],
    ...noticedBy(JOINS_BY_SNAPSHOT),
  },
  {
    id: 1503,
    title: "an archiver's deadline ends while its page is still arriving",
    takenFrom: 'R14',
    edits: [
      {
        file: 'src/features/backup/archive/archive-calls.ts',
        find: '{ isTransfer: true }',
        replace: '{}',
      },
    ],
    ...noticedBy(JOINS_BY_SNAPSHOT),
  },
  {
    id: 1504,
    title: 'a gateway fills its link with replies for clients that have left',
    takenFrom: 'G98',
    edits: [
      {
        file: 'src/features/redis/gateway/requests/read-window.ts',
        find: 'this.#limitsUntilMs = nowMs + LAPSE_MS + this.#backlogMs();',
        replace: 'this.#limitsUntilMs = nowMs;',
      },
    ],
    ...noticedBy(JOINS_BY_SNAPSHOT),
  },
];
