/** `omnikv undo --keep-jobs` with the real job libraries. Only the release check runs the drills. */

import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import Bull from 'bull';
import { FlowProducer, Queue, Worker } from 'bullmq';
import Redis from 'ioredis';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';

import { ArchiverProcess } from '../support/archiver-process.ts';
import { holdAt } from '../support/held-command.ts';
import { discard } from '../support/kept-backup.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { Clients } from './clients.js';
import { LACKS_VENV, startRounds, startService, VENV_PYTHON } from './programs.js';

let cluster, socket;

/** Gives the tests of a group a cluster, with an archive that the undo finds by itself. */
function useCluster(nodeCount, before = beforeAll) {
  before(async () => {
    cluster = new TempCluster();
    socket = cluster.path('run', 'redis.sock');
    await cluster.ok('init', '--nodes', String(nodeCount), '--redis');
    await cluster.ok('start');
    const archiver = new ArchiverProcess(cluster.path('archive'), ['--dir', cluster.directory]);
    await archiver.upToDate();
    await until(async () => (await cluster.json('status')).archive?.location, 'the report');
    return () => archiver.stop().then(() => discard(cluster));
  });
}

async function flush(db) {
  const redis = new Redis({ path: socket, db });
  await redis.flushdb().finally(() => redis.disconnect());
}

/** Returns the command that undoes the first flush of the database that is not undone yet. */
async function proposedUndo(db) {
  const { error } = await cluster.json('undo', '--db', String(db));
  expect(error.suggestions[0], error.message).toMatch(/^omnikv undo .*--before/);
  return error.suggestions[0].replace(' --json', '').split(' ').slice(1);
}

function openQueue(name, connection) {
  const queue = new Queue(name, { connection });
  onTestFinished(() => queue.close());
  return queue;
}

/** Starts a worker, and returns the names of the jobs in the order in which it runs them. */
function startWorker(name, connection) {
  const ran = [];
  const worker = new Worker(name, async (job) => void ran.push(job.name), { connection });
  onTestFinished(() => worker.close());
  return ran;
}

describe('on one node, with a database for each test', () => {
  useCluster(1);

  it("keeps BullMQ's order, priorities and delays, and saves what it cannot carry", async () => {
    const connection = { path: socket, db: 1 };
    const queue = openQueue('mail', connection);
    await queue.add('old', {});
    await queue.add('old, priority 5', {}, { priority: 5 });
    await queue.add('old invoice', {}, { jobId: 'invoice' });
    await queue.pause();
    await flush(1);
    const worker = new Worker('mail', null, { connection });
    await queue.add('running', {});
    await worker.getNextJob('token').finally(() => worker.close(true));
    await queue.add('new, priority 5', {}, { priority: 5 });
    await queue.add('new, priority 1', {}, { priority: 1 });
    await (await queue.add('new', { to: 'zoë' })).log('a line');
    const delayed = await queue.add('in an hour', {}, { delay: 3_600_000 });
    await queue.add('new invoice', {}, { jobId: 'invoice' });
    await queue.add('new receipt', {}, { jobId: 'receipt' });
    await queue.add('deduplicated', {}, { deduplication: { id: 'once' } });
    await queue.upsertJobScheduler('yearly', { pattern: '0 0 29 2 *' });
    const flows = new FlowProducer({ connection });
    const children = [{ name: 'child', queueName: 'mail' }];
    await flows.add({ name: 'parent', queueName: 'mail', children }).finally(() => flows.close());
    const redis = new Redis(connection);
    onTestFinished(() => redis.disconnect());
    const dueScore = await redis.zscore('bull:mail:delayed', delayed.id);
    const counter = Number(await redis.get('bull:mail:id'));

    // With this flag, the newer jobs leave, and the output says how they come back.
    const undo = [...(await proposedUndo(1)), '--no-keep-jobs'];
    const { stderr } = await cluster.run(undo);
    expect(stderr).toContain(
      '"bull:mail" (database 1): 3 jobs return, 10 leave without running, 0 may',
    );
    expect(stderr).toMatch(/ids of restored ones, and could overwrite them: 1\n/);
    expect(stderr.trim().split('\n').at(-1)).toMatch(/^to take the whole undo back/);
    expect(await queue.count()).toBe(3);
    await queue.add('after the undo', {});
    const [, keep] = /back into their queues: omnikv (.*)/.exec(stderr);
    const { jobs } = await cluster.json(...keep.split(' '));
    expect((await cluster.json(...keep.split(' '))).jobs).toEqual(jobs);

    expect(jobs.running.map(({ id }) => id)).toEqual(['1']);
    expect(jobs.left.map(({ reason }) => reason).sort()).toEqual([
      'deduplicated',
      'flow',
      'flow',
      'idTaken',
      'scheduler',
    ]);
    const newIdOf = (id) => jobs.carried.find((job) => job.id === id).newId;
    expect(Number(newIdOf('4'))).toBeGreaterThan(counter);
    expect((await queue.getJob(newIdOf('4'))).data).toEqual({ to: 'zoë' });
    expect((await queue.getJobLogs(newIdOf('4'))).logs).toEqual(['a line']);
    expect(await redis.zscore('bull:mail:delayed', newIdOf(delayed.id))).toBe(dueScore);
    expect(Number((await queue.add('last', {}, { priority: 9 })).id)).toBe(counter + 5);
    expect(await queue.isPaused()).toBe(true);
    await queue.resume();
    const ran = startWorker('mail', connection);
    await until(() => ran.includes('last'), 'the jobs');
    expect(ran).toEqual([
      'old',
      'old invoice',
      'after the undo',
      'new',
      'new receipt',
      'new, priority 1',
      'old, priority 5',
      'new, priority 5',
      'last',
    ]);

    const second = new TempCluster();
    onTestFinished(() => second.dispose());
    await second.ok('init', '--nodes', '1', '--redis');
    await second.ok('start');
    await second.ok('import', jobs.files[0]);
    const rest = { path: second.path('run', 'redis.sock'), db: 1 };
    const waiting = await openQueue('mail', rest).getJobs([
      'wait',
      'prioritized',
      'waiting-children',
    ]);
    expect(waiting.map(({ name }) => name).sort()).toEqual([
      'child',
      'deduplicated',
      'new invoice',
      'parent',
    ]);
    const others = startWorker('mail', rest);
    await until(() => others.includes('parent'), 'the flow');
  });

  it('names the restored jobs that have run since the flush, although they left no key (G96)', async () => {
    const connection = { path: socket, db: 2 };
    const queue = openQueue('mail', connection);
    const bull = new Bull('older', { redis: connection });
    onTestFinished(() => bull.close());
    const opts = { removeOnComplete: true };
    const addAll = async () => {
      await queue.add('counted', {}, opts);
      await queue.add('deduplicated', {}, { ...opts, deduplication: { id: 'once' } });
      await queue.add('chosen', {}, { ...opts, jobId: 'invoice\n  echo' });
      await queue.upsertJobScheduler('daily', { every: 86_400_000 }, { opts });
      await bull.add({}, { ...opts, jobId: 4711 });
    };
    await addAll();
    await queue.add('not added again', {}, { jobId: 'receipt' });
    await flush(2);
    await addAll();
    const ran = startWorker('mail', connection);
    void bull.process(async () => void ran.push('Bull'));
    const countActive = async () => (await queue.getActiveCount()) + (await bull.getActiveCount());
    await until(async () => ran.length >= 5 && (await countActive()) === 0, 'the jobs');

    const undo = [...(await proposedUndo(2)), '--keep-jobs'];
    const { stderr } = await cluster.run([...undo, '--dry-run']);
    expect(stderr).toMatch(
      /3 may run again\n[^]*may run twice: 2, "invoice\\n {2}echo", repeat:daily/,
    );
    expect(stderr).toMatch(/another job's result.*: 1\n/);
    const { queues, hasUnknownJobs, jobs } = await cluster.json(...undo);
    expect(queues).toMatchObject([{ returning: 2, mayRunAgain: 3 }, { repeatingIds: ['4711'] }]);
    expect([hasUnknownJobs, jobs.mayRunAgain.length]).toEqual([false, 4]);
  });

  it("finds Celery's chords behind chains, and the repeats of Celery and RQ", async ({ skip }) => {
    skip(LACKS_VENV !== false, `${LACKS_VENV} is missing`);
    const clients = new Clients(`unix://${socket}`, cluster.directory);
    onTestFinished(() => clients.close());
    const run = startRounds(clients, [VENV_PYTHON, 'python/undone_jobs.py'], {
      RUN_LOG: cluster.path('runs'),
    });
    await run('before');
    await flush(0);
    await run('after');
    const { jobs, notes, queues } = await cluster.json(...(await proposedUndo(0)), '--keep-jobs');
    const idsOf = (list) => list.map(({ id }) => id).sort();
    const inEachFormat = (name) => ['gzip', 'json', 'pickle'].map((format) => `${name}-${format}`);
    expect(idsOf(jobs.left)).toEqual(inEachFormat('in-chord'));
    expect(idsOf(jobs.carried)).toEqual(['before-chord', ...inEachFormat('in-chain')]);
    expect(idsOf(jobs.mayRunAgain)).toEqual(['celery-twice', 'rq-twice']);
    expect(queues.flatMap(({ reusedIds }) => reusedIds)).toContain('celery-ended');
    expect(notes.join('\n')).not.toContain('no known job library');
  });

  it('raises the counter of a Bull queue that has removed all its jobs', async () => {
    const bull = new Bull('older', { redis: { path: socket, db: 3 } });
    onTestFinished(() => bull.close());
    const addAndRemove = async () => (await bull.add({})).remove();
    await addAndRemove();
    await flush(3);
    for (let count = 0; count < 3; count++) await addAndRemove();
    const { queues } = await cluster.json(...(await proposedUndo(3)), '--keep-jobs');
    expect(queues).toMatchObject([{ reissuedIds: { first: 2, last: 3 } }]);
    expect((await bull.add({})).id).toBe('4');
  });

  it('says so if the queues have only finished jobs', async () => {
    const connection = { path: socket, db: 4 };
    const job = await openQueue('mail', connection).add('done', {});
    startWorker('mail', connection);
    await until(() => job.isCompleted(), 'the job');
    await flush(4);
    const { stderr } = await cluster.run([...(await proposedUndo(4)), '--dry-run']);
    expect(stderr).toContain('the job queues have no unfinished job');
  });
});

/** Each library returns a function that adds a job, and resolves to the job's id. */
function bullmq(clients, runLog, isReleased) {
  const connection = { path: socket };
  const perform = async ({ name }) => {
    appendFileSync(runLog, `${name}\n`);
    if (!isReleased()) await sleep(1_000);
  };
  // A worker reports the job that has vanished while it was active.
  const worker = new Worker('jobs', perform, { connection, stalledInterval: 1_000 }).on(
    'error',
    () => {},
  );
  const queue = new Queue('jobs', { connection });
  clients.onClose(() => Promise.all([worker.close(true), queue.close()]));
  const delayOf = (name) =>
    name.endsWith('-parked') ? 3_600_000 : name.includes('-delayed') ? 2_000 : 0;
  return async (name) => (await queue.add(name, {}, { delay: delayOf(name) })).id;
}

const programs = (worker, producer) => (clients, runLog) => {
  startService(clients, worker, { RUN_LOG: runLog, RQ_REDIS_URL: clients.url });
  const round = startRounds(clients, producer, { RUN_LOG: runLog });
  return (name) => round(name).then(() => name);
};

const python = (library, ...worker) =>
  programs([VENV_PYTHON, '-m', ...worker], [VENV_PYTHON, 'python/named_jobs.py', library]);
const sidekiq = ['sidekiq', '--concurrency', '1', '--require', './ruby/sidekiq_jobs.rb'];
const LIBRARIES = {
  BullMQ: bullmq,
  Celery: python(
    'celery',
    'celery',
    '--app',
    'celery_jobs',
    'worker',
    '--concurrency',
    '1',
    '--without-mingle',
    '--without-gossip',
  ),
  RQ: python('rq', 'rq.cli', 'worker', '--with-scheduler'),
  Sidekiq: programs(sidekiq, ['ruby', 'ruby/named_jobs.rb']),
};

/**
 * Producers that never stop, and workers that take a second for each job until `finish` is called. A job whose
 * name ends in `-delayed-slow` is due after two seconds, and no worker takes one that ends in `-parked`.
 */
function startApplication() {
  const clients = new Clients(`unix://${socket}`, cluster.directory);
  const runLog = cluster.path('runs');
  writeFileSync(runLog, '');
  const [acknowledged, parked] = [[], []];
  let [isReleased, count] = [false, 0];
  const adders = Object.entries(LIBRARIES).map(([library, start]) => {
    const add = start(clients, runLog, () => isReleased);
    // A program reads one line at a time.
    let last = Promise.resolve();
    return (suffix, jobs = acknowledged) => {
      const name = `${library}-${count++}${suffix}`;
      return (last = last.then(async () => jobs.push({ library, name, id: await add(name) })));
    };
  });
  const producers = adders.map(async (add) => {
    for (let isLast = false; !isLast; await sleep(1_000)) {
      isLast = isReleased;
      await add('-slow');
    }
  });
  const addBacklog = () =>
    Promise.all(
      adders.flatMap((add) => [
        add('-parked', parked),
        add('-delayed-slow'),
        ...Array.from({ length: 8 }, () => add('-slow')),
      ]),
    );
  const finish = () => {
    isReleased = true;
    writeFileSync(`${runLog}.released`, '');
    return Promise.all(producers);
  };
  onTestFinished(() => finish().finally(() => clients.close()));
  const runs = () => readFileSync(runLog, 'utf8').split('\n');
  return { clients, acknowledged, parked, runs, addBacklog, finish };
}

const isIn = (jobs, { library, id }) =>
  jobs.some((job) => job.library === library && job.id === id);

/** The command is killed, together with the leader, when it is about to print `fatalLine`. */
const DRILLS = [
  { flushCount: 2, fatalLine: 'replaced all keys' },
  { flushCount: 1, fatalLine: 'carried' },
];

describe.for(IS_WHOLE_SWEEP ? ['three nodes'] : [])('on %s', () => {
  useCluster(3, beforeEach);

  it("keeps Laravel's order, delays and wake-ups", async () => {
    const clients = new Clients(`unix://${socket}`, cluster.directory);
    const redis = new Redis({ path: socket });
    onTestFinished(() => clients.close().finally(() => redis.disconnect()));
    const env = { RUN_LOG: cluster.path('runs'), REDIS_SOCKET: socket };
    const run = startRounds(clients, ['php', 'php/laravel_jobs.php'], env);
    const key = 'shop_database_queues:default';
    for (const line of ['push old-1', 'push old-2']) await run(line);
    await flush(0);
    for (const line of ['push running', 'reserve', 'push new-1', 'push zoë']) await run(line);
    for (const line of ['later overdue -60', 'later parked 3600']) await run(line);
    const delayed = await redis.zrange(`${key}:delayed`, 0, -1, 'WITHSCORES');

    const { jobs } = await cluster.json(...(await proposedUndo(0)), '--keep-jobs');
    expect([jobs.carried.length, jobs.running.length, jobs.left.length]).toEqual([4, 1, 0]);
    expect(await redis.zrange(`${key}:delayed`, 0, -1, 'WITHSCORES')).toEqual(delayed);
    expect(await redis.llen(`${key}:notify`)).toBe(4);
    await run('work');
    expect(readFileSync(env.RUN_LOG, 'utf8')).toBe('old-1\nold-2\nnew-1\nzoë\noverdue\n');
  });

  it.for(DRILLS)(
    'runs or names every acknowledged job, while the command and the leader die: $flushCount flushes',
    { timeout: 900_000 },
    async ({ flushCount, fatalLine }, { skip }) => {
      skip(LACKS_VENV !== false, `${LACKS_VENV} is missing`);
      const { clients, acknowledged, parked, runs, addBacklog, finish } = startApplication();
      await until(
        () => Object.keys(LIBRARIES).every((each) => runs().some((name) => name.startsWith(each))),
        () => `the workers\n${clients.errors.join('\n')}`,
      );
      await addBacklog();
      parked.length = 0;
      for (let count = 0; count < flushCount; count++) await flush(0).then(addBacklog);
      const undo = [...(await proposedUndo(0)), '--keep-jobs'];
      const { queues } = await cluster.json(...undo, '--dry-run');
      const held = await holdAt(cluster, fatalLine, undo);
      await Promise.all([held.kill(), cluster.ok('crash', 'leader')]);
      const { jobs, error } = await cluster.json(...undo);
      expect(error).toBeUndefined();
      await finish();

      expect(parked.filter((job) => !isIn(jobs.carried, job))).toEqual([]);
      expect(jobs.mayRunAgain).toHaveLength(
        queues.reduce((sum, each) => sum + each.mayRunAgain, 0),
      );
      // The other workers run a job that they have taken, even if its keys vanish.
      const named = [...jobs.left, ...jobs.running, ...jobs.mayRunAgain];
      const isExcused = (job) => job.library === 'RQ' && isIn(named, job);
      const missing = () => {
        const ran = new Set(runs());
        return acknowledged.filter((job) => !ran.has(job.name) && !isExcused(job));
      };
      // The backlog is longer on a busy machine, so only a lack of progress is a failure.
      for (let count; (count = missing().length) > 0;)
        await until(
          () => missing().length < count,
          () => [JSON.stringify(missing()), ...clients.errors].join('\n'),
        );
      const ran = runs();
      const repeated = acknowledged.filter(
        ({ name }) => ran.indexOf(name) !== ran.lastIndexOf(name),
      );
      expect(repeated.filter((job) => !isIn(jobs.mayRunAgain, job))).toEqual([]);
      expect(clients.errors).toEqual([]);
    },
  );
});
