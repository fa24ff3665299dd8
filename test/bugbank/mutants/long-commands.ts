/** Mutants of the busy notice, which keeps a long Redis command from causing an election (G27). */

import assert from 'node:assert/strict';

import type * as RedisWorldModule from '../../features/redis/replica/redis-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const BUSY_PERIODS = 'src/core/node/replica/time/busy-periods.ts';
/** This script needs a little more than a trial's work. */
const LONG = "EVAL return#string.rep('x',2e7) 0";
const SHORT_NOTICES =
  'the simulator lowers work_limit, so its notices end within its liveness bound';

async function worldOf(load: Load) {
  const { RedisWorld } = await load<typeof RedisWorldModule>(
    'test/features/redis/replica/redis-world.ts',
  );
  const world = new RedisWorld();
  const { leader } = world;
  const followers = world.followers(leader);
  /** Whether another node leads after two seconds in which the leader is not heard. */
  const replacesSilentLeader = (): boolean => {
    for (const { pid } of followers) world.silence(leader.pid, pid);
    world.ticks(200);
    return followers.some(({ omniPaxos }) => omniPaxos.status().isServing);
  };
  return { world, leader, replacesSilentLeader };
}

export const LONG_COMMAND_MUTANTS: readonly Mutant[] = [
  {
    id: 130,
    title: 'a busy notice outlasts its command, and delays a later failover',
    takenFrom: 'rule G27',
    edits: [{ file: BUSY_PERIODS, find: 'if (!this.#isEnding) return;', replace: 'return;' }],
    unseenBySimulator: SHORT_NOTICES,
    async kill(load) {
      const { world, replacesSilentLeader } = await worldOf(load);
      world.write(LONG);
      assert.ok(replacesSilentLeader());
    },
  },
  {
    id: 131,
    title: 'followers replace a leader that has announced a long command',
    takenFrom: 'rule G27',
    edits: [{ file: BUSY_PERIODS, find: 'consensus.excuseSilence(leader);', replace: 'return;' }],
    unseenBySimulator: 'commands take no simulated time, and a needless election loses nothing',
    async kill(load) {
      const { world, leader, replacesSilentLeader } = await worldOf(load);
      world.send(leader, world.newSession(), 1, LONG);
      world.settle();
      assert.ok(!replacesSilentLeader());
    },
  },
];
