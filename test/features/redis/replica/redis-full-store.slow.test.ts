import { describe, expect, it } from 'vitest';

import { RESERVE_CREDIT_MS } from '../../../../src/core/base/limits.ts';
import { unitOf } from '../engine/local-redis.ts';
import { RedisWorld, repliesOf, type Line } from './redis-world.ts';

const REJECTED = expect.stringMatching(/^(OOM|MISCONF) /) as string;
const MiB = 2 ** 20;

const idOf = (number: number) => `00000000-0000-4000-8000-${String(number).padStart(12, '0')}`;
/** A job like Celery's, with two ids of its own and that of its sender. */
const jobOf = (number: number, sizeBytes = 600) =>
  `${'x'.repeat(sizeBytes)},id:${idOf(number)},tag:${idOf(1e6 + number)},from:${idOf(9e6)}`;
const multi = (...lines: string[]) =>
  unitOf(
    lines.map((line) => line.split(' ')),
    { isTransaction: true },
  );
const recordOf = (job: string) => multi('ZADD index 1 tag', `HSET unacked tag [${job}]`);

function write(world: RedisWorld, line: Line): string {
  return repliesOf(world.write(line))[0]!;
}

function pop(world: RedisWorld, key = 'jobs'): string {
  const reply = write(world, `LPOP ${key}`);
  return reply.startsWith('$') ? reply.split('\r\n')[1]! : reply;
}

function setQuota(world: RedisWorld, quotaBytes: number): void {
  world.answer(world.leader, world.leader.write({ kind: 'setQuota', quotaBytes }));
}

function failOver(world: RedisWorld): void {
  const { pid } = world.leader;
  world.isolate(pid);
  world.until(() =>
    world
      .followers(world.node(pid))
      .some(({ omniPaxos }) => omniPaxos.getCurrentLeader()?.isReady === true),
  );
  world.mend();
  world.ticks(20);
  expect(world.leader.pid).not.toBe(pid);
}

const LIMITS: [string, (world: RedisWorld) => void][] = [
  ['a quota far below its size', (world) => setQuota(world, 1)],
  ['the memory guard', (world) => world.fillMemory()],
  ['the disk guard', (world) => void (world.leader.diskRoom = 'forDeletes')],
];

it('a full store accepts the retry of a job, even if other clients have since popped over 1,024 times (G25)', () => {
  const world = new RedisWorld({}, 1);
  const others = Array.from({ length: 1_030 }, (_, at) => idOf(100 + at));
  world.write(`RPUSH jobs ${jobOf(1)}`, `SADD others ${others.join(' ')}`);
  const job = pop(world);
  const { leader } = world;
  const session = world.newSession();
  for (const at of others.keys())
    world.results(leader, world.send(leader, session, at + 1, 'SPOP others'));
  setQuota(world, 1);
  expect(write(world, `RPUSH jobs ${jobOf(2)}`)).toEqual(REJECTED);
  expect(write(world, `ZADD retry 1800000000 ${job}`)).toBe(':1');
  expect([write(world, `RPUSH jobs ${job}`), write(world, `RPUSH jobs ${job}`)]).toEqual([
    ':1',
    REJECTED,
  ]);
});

describe.each(LIMITS)('a store at %s (G25)', (_, fill) => {
  function full(...lines: Line[]): RedisWorld {
    const world = new RedisWorld();
    world.write(`RPUSH jobs ${[1, 2, 3].map((number) => jobOf(number)).join(' ')}`, ...lines);
    fill(world);
    return world;
  }

  it('accepts the record of each job that it hands out, but no new job', () => {
    const world = full();
    for (let count = 0; count < 3; count++) {
      const job = pop(world);
      expect(write(world, `RPUSH jobs ${jobOf(9)}`)).toEqual(REJECTED);
      expect(write(world, `ZADD scheduled 1 ${jobOf(9)}`.replace(idOf(9e6), ''))).toEqual(REJECTED);
      expect(write(world, `XADD stream * job ${jobOf(9)}`)).toEqual(REJECTED);
      expect(write(world, recordOf(job))).toBe(':1\r\n:1');
      write(world, multi('ZREM index tag', 'HDEL unacked tag'));
    }
    expect(write(world, 'DBSIZE')).toBe(':0');
  });

  it.each([
    ['SADD batch', 'SPOP batch 2000', ''],
    ['ZADD batch', 'ZPOPMIN batch 2000', '1 '],
  ])('accepts the record of a pop that empties a large key after %s', (add, take, score) => {
    const members = Array.from({ length: 1_100 }, (_, at) => `${score}job${at}`);
    const world = full(`${add} ${members.join(' ')}`);
    expect(write(world, take)).toContain('job1099');
    expect(write(world, 'EXISTS batch')).toBe(':0');
    expect(write(world, `HSET results all ${'y'.repeat(200_000)}`)).toBe(':1');
  });

  it('accepts the records of pops whose net result is logged, also as packed hashes (G53)', () => {
    const world = full();
    world.write('LPOP jobs', 'LPOP jobs', 'LPOP jobs');
    world.scheduler.advance(RESERVE_CREDIT_MS);
    // In a leaf, the length of this value would look like a further digit of the id.
    const record = (id: number) => write(world, `HSET job${id} a 1 id ${idOf(id).padEnd(50, '.')}`);
    expect([1, 2, 3, 4].map(record)).toEqual([':2', ':2', ':2', REJECTED]);
  });

  it('keeps its reserve closed before a pop, and again 30 s after it', () => {
    const world = full('RPUSH done a');
    const record = `HSET results a ${'y'.repeat(2_000)}`;
    expect(write(world, 'LREM done 1 a')).toBe(':1');
    expect([write(world, 'SET a 1'), write(world, record)]).toEqual([REJECTED, REJECTED]);
    pop(world);
    expect(write(world, `SET large ${'y'.repeat(6_000)}`)).toEqual(REJECTED);
    expect(write(world, record)).toBe(':1');
    world.scheduler.advance(RESERVE_CREDIT_MS);
    expect(write(world, 'SET a 1')).toEqual(REJECTED);
  });

  it('lets no other client use up the space for a record', () => {
    const world = full();
    const job = pop(world);
    const others = Array.from({ length: 9 }, (_, at) => `SET cache${at} ${'y'.repeat(700)}`);
    expect(repliesOf(world.write(...others)).at(-1)).toEqual(REJECTED);
    expect(write(world, recordOf(job))).toBe(':1\r\n:1');
  });

  it('lets a due job return to a queue once, as Sidekiq does in two steps', () => {
    const job = '{"jid":"0123456789abcdef01234567"}';
    const world = full(`ZADD schedule 1 ${job}`);
    write(world, 'ZPOPMIN schedule');
    expect(write(world, multi('SADD queues default', `LPUSH default ${job}`))).toBe(':1\r\n:1');
    expect(write(world, `LPUSH default ${job}`)).toEqual(REJECTED);
  });

  it('lets a failed job return to a queue under a new tag, as Dramatiq does', () => {
    const world = full(`RPUSH ids ${idOf(1)}`, `HSET messages ${idOf(1)} id:${idOf(2)}`);
    write(world, multi('LPOP ids', `SADD acks ${idOf(1)}`, `HGET messages ${idOf(1)}`));
    const enqueue = (id: string) =>
      multi(
        `ZADD heartbeats 1800000000000 ${idOf(3)}`,
        `HSET delayed ${idOf(4)} id:${id}`,
        `RPUSH delayed-ids ${idOf(4)}`,
      );
    expect(write(world, enqueue(idOf(5)))).toEqual(REJECTED);
    expect(write(world, enqueue(idOf(2)))).toBe(':1\r\n:1\r\n:1');
  });

  it('accepts the retry of a job that fails after ten minutes', () => {
    const world = full();
    const job = pop(world);
    world.scheduler.advance(600_000);
    expect(write(world, `ZADD retry 1800000000 ${job}`)).toBe(':1');
  });

  it('lets a script move jobs, report progress and store a large result', () => {
    const world = full('ZADD delayed 1 a 2 b', 'HSET job:a data 1');
    const due = multi('ZREMRANGEBYRANK delayed 0 1', 'RPUSH due a b', 'RPUSH notify 1 1');
    expect(write(world, due)).toBe(':2\r\n:2\r\n:2');
    const start = multi('LMOVE due active LEFT LEFT', 'SET lock 1', 'XADD events 1 is active');
    expect(write(world, start)).toContain('1-0');
    const progress = multi('HSET job:a progress 50', 'XADD events 2 is running');
    expect(write(world, progress)).toContain('2-0');
    world.scheduler.advance(RESERVE_CREDIT_MS);
    const result = `HSET job:a result ${'y'.repeat(20_000)}`;
    expect(write(world, multi('LREM active 1 a', result, 'XADD events 3 is done'))).toContain(
      '3-0',
    );
    expect(write(world, multi('LPOP jobs', `RPUSH jobs ${jobOf(8)} ${jobOf(9)}`))).toEqual(
      REJECTED,
    );
  });

  it('lets the consumer of a stream start, read and acknowledge', () => {
    const world = full('XADD stream 1 job a');
    expect(write(world, 'XGROUP CREATE stream group 0')).toBe('+OK');
    expect(write(world, 'XREADGROUP GROUP group worker STREAMS stream >')).toContain('1-0');
    expect(write(world, multi('XACK stream group 1', 'XDEL stream 1'))).toBe(':1\r\n:1');
  });

  it('lets a worker start and send heartbeats, but only while there is a queue', () => {
    const world = full();
    const birth = multi('HSET worker state idle', 'SADD workers worker', 'EXPIRE worker 420');
    const lines = [birth, 'SADD bindings a', 'SET mutex 1 NX PX 300000', 'PUBLISH events beat'];
    expect(repliesOf(world.write(...lines))).toEqual([':1\r\n:1\r\n:1', ':1', '+OK', ':0']);
    expect(write(world, `SETEX cache 60 ${'y'.repeat(1_000)}`)).toEqual(REJECTED);
    expect(write(world, `ZADD heartbeats 1800000000000 ${idOf(7)}`)).toBe(':1');
    write(world, 'DEL jobs heartbeats');
    expect(write(world, 'SADD bindings b')).toEqual(REJECTED);
  });
});

it('a record is accepted if the store fills up and the leader changes after the pop (G25)', () => {
  const world = new RedisWorld();
  write(world, `RPUSH jobs ${jobOf(1, 100_000)}`);
  const job = pop(world);
  setQuota(world, 1);
  failOver(world);
  expect(write(world, recordOf(job))).toBe(':1\r\n:1');
});

it('a pop is rejected if the log has no space for its record (G25)', () => {
  let freeLogBytes = 10_000;
  const world = new RedisWorld({ freeLogBytes: () => freeLogBytes });
  write(world, `RPUSH jobs ${jobOf(1)} ${jobOf(2)} ${jobOf(3)}`);
  world.leader.diskRoom = 'forDeletes';
  expect(pop(world)).toBe(jobOf(1));
  freeLogBytes = 1_000;
  expect(pop(world)).toMatch(/^MISCONF /);
  expect(write(world, 'LTRIM jobs 1 -1')).toBe('+OK');
});

describe.each([
  ['with ids', (number: number) => jobOf(number, 50_000)],
  ['without ids', () => 'x'.repeat(50_000)],
])('the reserve for jobs %s (G26)', (_, elementOf) => {
  function backlog(): RedisWorld {
    const world = new RedisWorld();
    for (let number = 0; number < 30; number++) write(world, `RPUSH jobs ${elementOf(number)}`);
    world.fillMemory();
    return world;
  }

  it('covers the records of all pops that it has allowed', () => {
    const world = backlog();
    const jobs: string[] = [];
    for (let job = pop(world); job.startsWith('x'); job = pop(world)) jobs.push(job);
    expect(jobs.length).toBeGreaterThan(3);
    expect(jobs.length).toBeLessThan(30);
    for (const [at, job] of jobs.entries()) {
      expect(write(world, `HSET unacked ${at} ${job}${job}`)).toBe(':1');
    }
  });

  it('is bounded if the records stay, and then rejects pops rather than records', () => {
    const world = backlog();
    const { store } = world.leader.stateMachine;
    const { usedBytes } = store;
    let count = 0;
    for (let job = pop(world); job.startsWith('x'); job = pop(world)) {
      expect(write(world, `HSET done ${count++} ${job}${job}`)).toBe(':1');
    }
    expect(count).toBeLessThan(30);
    expect(store.usedBytes - usedBytes).toBeLessThan(MiB);
  });
});

it('an element that is larger than the reserve can be taken and recorded (G26)', () => {
  const world = new RedisWorld({}, 1);
  for (const number of [1, 2]) write(world, `RPUSH jobs ${jobOf(number, 700_000)}`);
  world.fillMemory();
  const job = pop(world);
  expect(pop(world)).toEqual(REJECTED);
  expect(write(world, multi(`HSET unacked a ${job}`, `HSET unacked b ${job}`))).toBe(':1\r\n:1');
  write(world, 'DEL unacked');
  expect(pop(world)).toBe(jobOf(2, 700_000));
});
