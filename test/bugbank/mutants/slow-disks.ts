/** Incidents of slow and stalled disks: needless elections, lost locks and clients that wait. */

import assert from 'node:assert/strict';

import type * as RenewalsModule from '../../../src/core/client/coordination/renewals.ts';
import type { Sender } from '../../../src/core/client/client.ts';
import type * as SchedulerModule from '../../support/manual-scheduler.ts';
import type * as WorldModule from '../../support/replica-world.ts';
import type { Load, Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const ELECTION = 'src/core/log/omnipaxos/roles/leader-election.ts';
const IS_BETTER = `BETTER_DISK_FACTOR * flushTicksOf(pid) <= flushAgeTicks`;

/** Whether a leader is happy after its flush has hung, and its followers' for `followerTicks`. */
async function isHappyAfterHang(load: Load, followerTicks: number): Promise<boolean> {
  const { StepNode, ELECTION_TICKS } = await loadSteps(load);
  const node = new StepNode();
  const n = node.leadAndBeReady();
  node.flushes = 'whenTold';
  node.append('a').startFlush().tickFollowed(followerTicks, n);
  for (const pid of node.peers) node.receiveLastAccepted(pid, n);
  node.tickFollowed(12 * ELECTION_TICKS - followerTicks, n);
  return node.omniPaxos.status().election.isHappy;
}

export const SLOW_DISK_MUTANTS: readonly Mutant[] = [
  {
    id: 107,
    title: 'a slow leader gives way although all disks are slow',
    takenFrom: 'omnikv 0.2.0, E11',
    features: ['slow-disks'],
    edits: [{ file: ELECTION, find: IS_BETTER, replace: `true` }],
    async kill(load) {
      assert.equal(await isHappyAfterHang(load, 300), true);
    },
  },
  {
    id: 108,
    title: 'a stalled leader stays because the other disks are slow',
    takenFrom: 'E11',
    features: ['slow-disks'],
    edits: [
      { file: ELECTION, find: IS_BETTER, replace: `flushTicksOf(pid) < electionTickTimeout` },
    ],
    async kill(load) {
      assert.equal(await isHappyAfterHang(load, 50), false);
    },
  },
  {
    id: 109,
    title: 'a candidate counts the rounds in which its heartbeats waited for its disk',
    takenFrom: 'omnikv 0.2.0, E12',
    unseenBySimulator: 'it costs a second election only if a flush ends just before a round does',
    edits: [
      { file: ELECTION, find: `if (wasRoundHeld || this.#isRoundHeld)`, replace: `if (false)` },
    ],
    unseenBySearch:
      'the bug costs only time, and disks are fast when the search runs the real election',
    async kill(load) {
      const { StepNode, ELECTION_TICKS } = await loadSteps(load);
      const node = new StepNode({ flushes: 'whenTold' });
      while (!node.hasTakenOver) node.tick().answerHeartbeats(node.peers);
      node.tick(5 * ELECTION_TICKS).flush();
      assert.equal(node.omniPaxos.status().election.isHappy, true);
    },
  },
  {
    id: 110,
    title: 'a deposed leader with a stalled disk keeps its clients',
    takenFrom: 'etcd #15247, E13',
    features: ['slow-disks'],
    edits: [
      {
        file: 'src/core/node/replica/requests/slow-disks.ts',
        find: `if (this.#flushTime.ageTicks < SLOW_FLUSH_TICKS) return false;`,
        replace: `if (this.#flushTime.ageTicks < Infinity) return false;`,
      },
    ],
    async kill(load) {
      const { ReplicaWorld } = await load<typeof WorldModule>('test/support/replica-world.ts');
      const world = new ReplicaWorld(3);
      const old = world.elect();
      old.disk.isFast = false;
      old.register(1);
      world.until(() => world.serving() !== old);
      const id = old.get('a');
      world.settle();
      assert.equal(old.replies.get(id)?.kind, 'refused');
    },
  },
  {
    id: 111,
    title: 'a slow renewal is not followed by others',
    takenFrom: 'omnikv 0.2.0, E13',
    features: ['slow-disks'],
    edits: [
      {
        file: 'src/core/client/coordination/renewals.ts',
        find: `this.#extraAlarm.setAfter(SLOW_ROUND_MS);`,
        replace: ``,
      },
    ],
    async kill(load) {
      const { Renewals } = await load<typeof RenewalsModule>(
        'src/core/client/coordination/renewals.ts',
      );
      const { ManualScheduler } = await load<typeof SchedulerModule>(
        'test/support/manual-scheduler.ts',
      );
      const scheduler = new ManualScheduler();
      const sent: (boolean | undefined)[] = [];
      const sender: Sender = {
        send: (_request, { isOneShot }) => void sent.push(isOneShot),
        close: () => undefined,
      };
      const random = { fraction: () => 0, bytes: (count: number) => new Uint8Array(count) };
      const renewals = new Renewals(sender, { clock: scheduler, scheduler, random });
      renewals.add(1, {
        name: 'job',
        ttlMs: 9_000,
        confirmedAtMs: scheduler.nowMs(),
        renewed: () => undefined,
        replaced: () => undefined,
      });
      for (let ms = 0; ms < 4_000; ms += 100) scheduler.advance(100);
      assert.deepEqual(sent, [false, true, true]);
    },
  },
];
