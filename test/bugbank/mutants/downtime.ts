/** Incidents of time across outages and stalls: keys that return, and keys and locks that end early. */

import assert from 'node:assert/strict';

import type { ClientRequestBody } from '../../../src/core/store/wire/client-messages.ts';
import type * as WorldModule from '../../core/node/replica/downtime-world.ts';
import { batchOf } from '../../features/redis/replica/redis-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const DOWNTIME = 'src/core/node/replica/time/downtime.ts';
const LAST_READING = 'src/core/node/replica/time/last-reading.ts';
const LOG_CLOCK = 'src/core/node/replica/time/log-clock.ts';
const OVERDUE_READS = 'src/core/node/replica/requests/overdue-reads.ts';

async function clusterOf(load: Load): Promise<WorldModule.DowntimeWorld> {
  const { DowntimeWorld } = await load<typeof WorldModule>(
    'test/core/node/replica/downtime-world.ts',
  );
  return new DowntimeWorld();
}

async function expiresDuringSuspension(load: Load): Promise<void> {
  const cluster = await clusterOf(load);
  cluster.put('token', 8_000);
  cluster.suspend(20_000);
  assert.equal(cluster.leftMs('token'), undefined);
}

/** Returns the leader's answer to a read, long after `token` has expired on full disks. */
async function readOnFullDisks(load: Load, body: ClientRequestBody, isLeaderFull: boolean) {
  const cluster = await clusterOf(load);
  cluster.put('token', 1_000);
  const leader = cluster.world.elect();
  for (const node of isLeaderFull ? [leader] : cluster.world.followers(leader))
    node.diskRoom = 'none';
  cluster.run(8_000);
  const id = leader.ask(body);
  cluster.run(100);
  return leader.replies.get(id);
}

const GET_TOKEN = { kind: 'get', key: 'token', consistency: 'linearizable' } as const;

/** Returns by how much an election with a gap of 3 s has delayed a key. */
async function delayOfElection(load: Load): Promise<number> {
  const cluster = await clusterOf(load);
  const fromMs = cluster.nowMs;
  cluster.put('token', 60_000);
  cluster.world.crash(cluster.world.elect().pid);
  cluster.world.scheduler.advance(3_000);
  return cluster.leftMs('token')! + cluster.nowMs - fromMs - 60_000;
}

export const DOWNTIME_MUTANTS: readonly Mutant[] = [
  {
    id: 121,
    title: 'a new leader serves before it has added the outage',
    takenFrom: 'microsoft/garnet #1287, V12',
    features: ['outages'],
    edits: [{ file: LOG_CLOCK, find: 'return this.#isSettling;', replace: 'return false;' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      cluster.put('token', 8_000);
      cluster.outage(20_000);
      const condition = { kind: 'absent' } as const;
      const value = { kind: 'u64', value: 2n } as const;
      const { world } = cluster;
      const ids = world.nodes.map((node) => {
        return node.write({ kind: 'put', key: 'token', value, condition });
      });
      const { pid, replies } = world.elect();
      world.until(() => replies.has(ids[pid - 1]!));
      const body = replies.get(ids[pid - 1]!);
      assert(body?.kind === 'executed' && body.reply.kind === 'executed');
      assert.equal(body.reply.reply.kind, 'stored');
    },
  },
  {
    id: 122,
    title: 'the wall clock of one host decides how long an outage was',
    takenFrom: 'V14',
    features: ['outages'],
    edits: [{ file: DOWNTIME, find: '[readQuorumSize - 1]', replace: '[0]' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      cluster.put('token', 60_000);
      const meanwhile = (): void => {
        cluster.host(cluster.world.nodes.at(-1)!.pid).wallOffsetMs += 3_600_000;
      };
      cluster.outage(10_000, { reboots: true, meanwhile });
      assert.notEqual(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 123,
    title: 'a reading counts although a later leader has lost time and started TTLs',
    takenFrom: 'V13',
    unseenBySimulator: 'a quorum must lose the anchor of a leader whose clock entries it keeps',
    edits: [
      {
        file: DOWNTIME,
        find: 'readings.filter(({ cover }) => covers(cover, entry))',
        replace: 'readings',
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load);
      cluster.put('other', 600_000);
      for (const pid of cluster.pids) cluster.host(pid).keepsWrites = false;
      cluster.loseTime(4_000);
      cluster.put('token', 12_000);
      cluster.outage(10_000);
      assert.notEqual(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 124,
    title: 'the age of a reading is added to the log time, which already includes a part of it',
    takenFrom: 'V12',
    features: ['outages'],
    edits: [
      {
        file: DOWNTIME,
        find: 'valid.map(presentOf).sort(',
        replace: 'valid.map(({ ageMs }) => stateMachine.nowMs + ageMs).sort(',
      },
    ],
    async kill(load) {
      const cluster = await clusterOf(load);
      cluster.put('token', 13_000);
      cluster.run(6_000);
      cluster.outage(6_000);
      assert.notEqual(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 125,
    title: 'the time of a stall is added before the renewals that waited',
    takenFrom: 'V15',
    unseenBySimulator: 'a lock whose TTL has passed in true time may end, by invariant 21',
    edits: [{ file: LOG_CLOCK, find: '!this.#grace.forbids(logMs)', replace: 'true' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      const ticket = cluster.acquire('lock', 10_000);
      cluster.world.scheduler.advance(30_000);
      cluster.write({ kind: 'renew', tickets: [ticket] });
      assert.equal(cluster.isHeld(ticket), true);
    },
  },
  {
    id: 160,
    title: 'a notice that waited for a frozen follower hides an outage',
    takenFrom: 'V17',
    features: ['outages'],
    edits: [
      { file: DOWNTIME, find: 'from !== pid && this.#last.seemsLate(reading)', replace: 'false' },
    ],
    async kill(load) {
      const cluster = await clusterOf(load);
      const { world } = cluster;
      cluster.put('token', 20_000);
      const { pid } = world.followers(world.elect())[0]!;
      const resume = cluster.freeze(pid);
      cluster.run(1_000);
      for (const other of cluster.outageAround(pid, 25_000)) world.restart(other);
      resume();
      assert.equal(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 161,
    title: 'a replaced leader wakes up after an outage, and claims to have served',
    takenFrom: 'V18',
    unseenBySimulator: 'it allows keys to be late if an election directly precedes the outage',
    edits: [{ file: DOWNTIME, find: 'isServing && isCertain', replace: 'isServing' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      const { world } = cluster;
      cluster.put('token', 20_000);
      const old = world.elect();
      const resume = cluster.freeze(old.pid);
      cluster.run(7_000);
      world.restart(cluster.outageAround(old.pid, 25_000)[0]!);
      resume();
      assert.equal(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 162,
    title: 'the fastest monotonic clock decides how long an outage was',
    takenFrom: 'V14',
    unseenBySimulator: 'invariant 21 allows for the fastest clock',
    edits: [{ file: DOWNTIME, find: 'Math.min(...live)', replace: 'Math.max(...live)' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      const { world } = cluster;
      cluster.put('token', 1_020_000);
      const leader = world.elect();
      world.crash(leader.pid);
      world.scheduler.advance(1_000_000);
      cluster.host(world.followers(leader)[0]!.pid).aheadMs += 40_000;
      assert.notEqual(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 361,
    title: 'a leader leads on after a suspension, in which its clock stood still',
    takenFrom: 'V20',
    features: ['suspensions'],
    edits: [
      { file: DOWNTIME, find: 'return this.#suspension.hasSlept;', replace: 'return false;' },
    ],
    kill: expiresDuringSuspension,
  },
  {
    id: 362,
    title: 'the age of a reading leaves out a suspension',
    takenFrom: 'V20',
    features: ['suspensions'],
    edits: [
      {
        file: LAST_READING,
        find: 'this.#ageMs(this.#anchor) + sleptMs }',
        replace: 'this.#ageMs(this.#anchor) }',
      },
    ],
    kill: expiresDuringSuspension,
  },
  {
    id: 363,
    title: 'the clocks of one host decide how long a suspension was',
    takenFrom: 'V20',
    unseenBySimulator: 'the uptime of a simulated host is never wrong',
    edits: [{ file: LAST_READING, find: ' && sleptMs === 0;', replace: ';' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      cluster.put('token', 60_000);
      const { pid } = cluster.world.elect();
      const others = cluster.outageAround(pid, 1_000);
      cluster.host(pid).wallOffsetMs += 3_600_000;
      cluster.host(pid).bootedAtMs -= 3_600_000;
      for (const other of others) cluster.world.restart(other);
      assert.notEqual(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 1701,
    title: 'an outage is forgotten if the hosts return in the order in which they stopped',
    takenFrom: 'V14',
    features: ['outages'],
    edits: [{ file: DOWNTIME, find: '!valid.includes(reading)', replace: 'false' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      const pids = cluster.stopLeaders();
      cluster.put('token', 12_000);
      cluster.outage(20_000, { pids });
      assert.equal(cluster.leftMs('token'), undefined);
    },
  },
  {
    id: 1702,
    title: 'an older reading lets one fast clock gain the time that later leaders have lost',
    takenFrom: 'V14',
    features: ['outages'],
    edits: [{ file: DOWNTIME, find: ' - Math.max(OUTAGE_MS, claimedMs - limitMs)', replace: '' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      cluster.put('other', 600_000);
      const pids = cluster.stopLeaders();
      cluster.loseTime(3_000);
      const fromMs = cluster.nowMs;
      cluster.put('token', 60_000);
      const meanwhile = (): void => void (cluster.host(pids[1]!).wallOffsetMs += 3_600_000);
      cluster.outage(10_000, { reboots: true, pids, meanwhile });
      assert(cluster.leftMs('token')! + cluster.nowMs - fromMs >= 60_000);
    },
  },
  {
    id: 1761,
    title: 'every election prolongs the TTLs by its length',
    takenFrom: 'etcd-io/etcd #9888, V12',
    features: ['outages'],
    edits: [
      {
        file: DOWNTIME,
        find: 'return { logMs: startMs, followsOutage: false, servedMs };',
        replace: 'return { logMs: servedMs, followsOutage: false, servedMs };',
      },
    ],
    async kill(load) {
      assert((await delayOfElection(load)) < 100);
    },
  },
  {
    id: 1762,
    title: 'the length of an election is added twice',
    takenFrom: 'V12',
    features: ['outages'],
    edits: [
      {
        file: DOWNTIME,
        find: 'return { logMs: startMs, followsOutage: false, servedMs };',
        replace: 'return { logMs: 2 * startMs - servedMs, followsOutage: false, servedMs };',
      },
    ],
    async kill(load) {
      assert((await delayOfElection(load)) >= 0);
    },
  },
  {
    id: 1763,
    title: 'the time of an election ends a lock whose holder could not renew it',
    takenFrom: 'etcd-io/etcd #2660, V15',
    features: ['outages'],
    edits: [{ file: LOG_CLOCK, find: 'this.#grace.beginAfter(start.servedMs)', replace: 'void 0' }],
    async kill(load) {
      const cluster = await clusterOf(load);
      const ticket = cluster.acquire('lock', 2_000);
      cluster.world.crash(cluster.world.elect().pid);
      cluster.world.scheduler.advance(3_000);
      cluster.write({ kind: 'renew', tickets: [ticket] });
      assert.equal(cluster.isHeld(ticket), true);
    },
  },
  {
    id: 1764,
    title: 'a native read returns an expired key that a full disk cannot remove',
    takenFrom: 'V21',
    features: ['outages'],
    edits: [
      {
        file: OVERDUE_READS,
        find: "this.#hold(read, cutoffMs) : { kind: 'refused', refusal }",
        replace: 'this.#hold(read, cutoffMs) : undefined',
      },
    ],
    async kill(load) {
      assert.equal((await readOnFullDisks(load, GET_TOKEN, true))?.kind, 'refused');
    },
  },
  {
    id: 1765,
    title: 'a Redis read waits for the removal of a key that a full disk cannot store',
    takenFrom: 'V21',
    features: ['outages'],
    edits: [{ file: OVERDUE_READS, find: 'obstacle?.message', replace: 'undefined' }],
    async kill(load) {
      const body = { kind: 'redisRead', batch: batchOf(['GET token']) } as const;
      assert.equal((await readOnFullDisks(load, body, true))?.kind, 'redisPart');
    },
  },
  {
    id: 1766,
    title: 'a read waits for the removal of a key that followers with full disks never accept',
    takenFrom: 'V21',
    features: ['outages'],
    edits: [
      { file: OVERDUE_READS, find: 'this.#options.slowDisks.isQuorumStalled', replace: 'false' },
    ],
    async kill(load) {
      assert.equal((await readOnFullDisks(load, GET_TOKEN, false))?.kind, 'refused');
    },
  },
  {
    id: 1767,
    title: "a successor's faster clock cuts short a TTL that started after the last notice",
    takenFrom: 'V12',
    features: ['coordination'],
    edits: [
      { file: DOWNTIME, find: 'const MAX_DRIFT = 0.1;', replace: 'const MAX_DRIFT = 0;' },
      { file: DOWNTIME, find: 'EARLY_NOTICE_MS = 100;', replace: 'EARLY_NOTICE_MS = NOTICE_MS;' },
    ],
    async kill(load) {
      const cluster = await clusterOf(load);
      assert(cluster.lifeAfterSlowLeader(60_000) >= 60_000);
    },
  },
];
