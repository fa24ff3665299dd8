/** The leader's figures of the job queues, and when it calls one stuck. test/long/queue-alerts.test.ts runs real libraries. */

import { describe, expect, it } from 'vitest';

import { MAX_NAMED_QUEUES } from '../../../../src/features/queues/settings.ts';
import { expectationOf, EXPECTATIONS } from '../../../../src/core/store/kv/expectations.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { ALL_RIGHTS } from '../../../../src/features/redis/engine/model/rights.ts';
import { Exposition } from '../../../../src/core/node/server/exposition.ts';
import { QueueWatch } from '../../../../src/features/queues/node/queue-watch.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

const SCRAPE_MS = 15_000;
const HOUR_MS = 3_600_000;

class Leader {
  readonly showsNames;
  readonly redis = new LocalRedis();
  readonly time = new ManualScheduler();
  isServing = true;
  writeCount = 0;
  sliceCount = 0;
  text = '';
  watch: QueueWatch;
  #jobCount = 0;

  constructor(showsNames = false) {
    this.showsNames = showsNames;
    this.watch = this.#newWatch();
  }

  get seconds(): number {
    return this.redis.wallMs / 1_000;
  }

  get stuckCount(): number {
    return this.sum(/^omnikv_queues_stuck\{/);
  }

  /** How long the queues that have had a worker, or the others, have not moved. */
  idleSeconds(hadWorker = true): number {
    return this.sum(new RegExp(`^omnikv_queue_idle_seconds.*had_worker="${hadWorker}"`));
  }

  get failingSeconds(): number {
    return this.sum(/^omnikv_queue_failing_seconds/);
  }

  nextId(): string {
    return String(++this.#jobCount);
  }

  run(...words: readonly (string | number)[]): string {
    return this.redis.run(...words.map(String));
  }

  sum(series: RegExp): number {
    const lines = this.text.split('\n').filter((line) => series.test(line));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  /** Another node takes over, and knows only the replicated state. */
  replace(): void {
    this.watch.stop();
    this.watch = this.#newWatch();
  }

  pass(durationMs: number): void {
    this.time.advance(durationMs);
    this.redis.advance(durationMs);
  }

  async scrape(): Promise<string> {
    await this.watch.refresh();
    const out = new Exposition();
    this.watch.writeMetrics(out);
    return (this.text = out.toString());
  }

  /** Returns the most queues that were stuck at a scrape. */
  async scrapeFor(minutes: number, between = (): unknown => undefined): Promise<number> {
    let most = 0;
    for (let leftMs = minutes * 60_000; leftMs > 0; leftMs -= SCRAPE_MS) {
      between();
      this.pass(SCRAPE_MS);
      await this.scrape();
      most = Math.max(most, this.stuckCount);
    }
    return most;
  }

  /** Like `scrapeFor`, with a new leader in each minute. */
  async scrapeUnderElections(minutes: number, between?: () => unknown): Promise<number> {
    let most = 0;
    for (let minute = 0; minute < minutes; minute++) {
      this.replace();
      most = Math.max(most, await this.scrapeFor(1, between));
    }
    return most;
  }

  #newWatch(): QueueWatch {
    const { redis, time } = this;
    return new QueueWatch({
      stateMachine: redis,
      isServing: () => this.isServing,
      watchCommands: (listener) => (redis.onEvent = listener),
      expectations: {
        write: (name, value) => {
          if (value === expectationOf(redis, name)) return;
          this.writeCount += 1;
          redis.run(...HIDDEN.expect.encode([EXPECTATIONS[name], value]));
        },
      },
      showsNames: this.showsNames,
      clock: time,
      wallMs: () => redis.wallMs,
      scheduler: {
        after: (delayMs, task) => time.after(delayMs, task),
        defer: (task) => {
          this.sliceCount += 1;
          queueMicrotask(task);
        },
      },
      logger: { warn: (_event, fields) => expect.unreachable(String(fields?.error)) },
    });
  }
}

/** How a library adds a job, takes one, and shows that a worker is running one for the next minute. */
interface Library {
  readonly add: (leader: Leader, name: string) => void;
  readonly take: (leader: Leader, name: string) => unknown;
  readonly hold: (leader: Leader, name: string) => void;
}

const bull: Library = {
  add(leader, name) {
    const id = leader.nextId();
    leader.run(
      'HSET',
      `${name}:${id}`,
      'name',
      'a',
      'timestamp',
      leader.redis.wallMs,
      'delay',
      0,
      'opts',
      '{}',
    );
    leader.run('LPUSH', `${name}:wait`, id);
  },
  take(leader, name) {
    leader.run('RPOPLPUSH', `${name}:wait`, `${name}:active`);
    leader.run('DEL', `${name}:active`);
  },
  hold(leader, name) {
    leader.redis.exec(['DEL', `${name}:active`], ['LPUSH', `${name}:active`, 'long']);
    leader.run('HSET', `${name}:long`, 'processedOn', 1);
    leader.run('SET', `${name}:long:lock`, 'token', 'EX', 60);
  },
};

const celeryMessage = (name: string, priority = 0) => ({
  body: '',
  properties: { priority, delivery_tag: 'tag', delivery_info: { exchange: '', routing_key: name } },
});

const LIBRARIES = {
  bull,
  bullmq: {
    ...bull,
    add(leader, name) {
      leader.run('HSET', `${name}:meta`, 'opts.maxLenEvents', 10_000);
      bull.add(leader, name);
    },
  },
  celery: {
    add: (leader, name) => leader.run('LPUSH', name, JSON.stringify(celeryMessage(name))),
    take: (leader, name) => leader.run('BRPOP', name, 1),
    hold(leader, name) {
      leader.run('HSET', 'unacked', 'tag', JSON.stringify([celeryMessage(name), '', name]));
      leader.run('ZADD', 'unacked_index', leader.seconds - 3_540, 'tag');
    },
  },
  sidekiq: {
    add(leader, queue) {
      const job = {
        class: 'Work',
        args: [],
        jid: leader.nextId(),
        queue,
        enqueued_at: leader.seconds,
      };
      leader.run('LPUSH', `queue:${queue}`, JSON.stringify(job));
    },
    take: (leader, name) => leader.run('BRPOP', `queue:${name}`, 1),
    hold(leader, queue) {
      leader.run('SADD', 'processes', 'p');
      leader.run('HSET', 'p:work', 'thread', JSON.stringify({ queue }));
      leader.run('EXPIRE', 'p:work', 60);
    },
  },
  rq: {
    add(leader, name) {
      const id = leader.nextId();
      leader.run(
        'HSET',
        `rq:job:${id}`,
        'origin',
        name,
        'enqueued_at',
        new Date(leader.redis.wallMs).toJSON(),
      );
      leader.run('RPUSH', `rq:queue:${name}`, id);
    },
    take: (leader, name) => leader.run('BLPOP', `rq:queue:${name}`, 1),
    hold: (leader, name) => leader.run('ZADD', `rq:wip:${name}`, leader.seconds + 60, 'long'),
  },
  laravel: {
    add(leader, name) {
      const job = { job: 'Work', attempts: 0, id: leader.nextId(), createdAt: leader.seconds };
      leader.run('RPUSH', `queues:${name}`, JSON.stringify(job));
    },
    take: (leader, name) =>
      leader.run('EVAL', "return redis.call('lpop', KEYS[1])", 1, `queues:${name}`),
    hold: (leader, name) =>
      leader.run('ZADD', `queues:${name}:reserved`, leader.seconds + 60, 'long'),
  },
} satisfies Record<string, Library>;

/** Returns a leader that has seen a worker keep the queue `mail` empty. */
async function afterWork({ add, take }: Library, leader = new Leader()): Promise<Leader> {
  await leader.scrape();
  add(leader, 'mail');
  take(leader, 'mail');
  await leader.scrapeFor(0.25);
  return leader;
}

describe.each(Object.entries<Library>(LIBRARIES))('a queue of %s', (label, library) => {
  const { add, take, hold } = library;
  const afterLastWorker = async () => {
    const leader = await afterWork(library);
    // Without the job of a dead worker, a queue of Laravel may be paused.
    if (label === 'laravel') leader.run('ZADD', 'queues:mail:reserved', 1, 'lost');
    return leader;
  };

  it('is stuck five minutes after its worker has stopped, beside a busy one, until a job is taken', async () => {
    const leader = await afterLastWorker();
    const work = () => {
      for (const name of ['mail', 'busy', 'busy']) add(leader, name);
      take(leader, 'busy');
    };
    expect(await leader.scrapeFor(5, work)).toBe(0);
    await leader.scrapeFor(0.5, work);
    expect(leader.text).toContain(`\nomnikv_queues_stuck{library="${label}",db="0"} 1\n`);
    expect(leader.sum(/state="waiting"/)).toBe(44);
    expect(leader.sum(/^omnikv_queue_oldest/)).toBe(label === 'celery' ? 0 : 330);
    expect(leader.text).not.toMatch(/mail|busy/);
    take(leader, 'mail');
    expect(await leader.scrapeFor(1, work)).toBe(0);
  });

  it('is stuck even if its list was empty at every scrape, and the leader has changed since', async () => {
    const leader = await afterLastWorker();
    leader.replace();
    add(leader, 'mail');
    expect(await leader.scrapeFor(6)).toBe(1);
  });

  it('is stuck after five minutes, although the leader changes every minute', async () => {
    const leader = await afterLastWorker();
    add(leader, 'mail');
    expect(await leader.scrapeUnderElections(5)).toBe(0);
    expect(await leader.scrapeUnderElections(1)).toBe(1);
  });

  it('is idle but not stuck if it has never had a worker', async () => {
    const leader = await afterWork(library);
    expect(await leader.scrapeUnderElections(10, () => add(leader, 'new'))).toBe(0);
    expect([leader.idleSeconds(false), leader.idleSeconds()]).toEqual([585, 0]);
    expect(leader.sum(/state="waiting"/)).toBe(40);
  });

  it('is idle while a job hangs, and stuck only five minutes after its worker has died', async () => {
    const leader = await afterWork(library);
    add(leader, 'mail');
    expect(await leader.scrapeUnderElections(10, () => hold(leader, 'mail'))).toBe(0);
    expect([leader.sum(/state="active"/), leader.idleSeconds()]).toEqual([1, 585]);
    expect(await leader.scrapeFor(5)).toBe(0);
    expect(await leader.scrapeFor(2)).toBe(1);
    expect(leader.idleSeconds()).toBe(0);
    expect(leader.sum(/state="(active|stalled)"/)).toBe(label === 'sidekiq' ? 0 : 1);
  });
});

describe('a queue with a worker', () => {
  const { bullmq, celery, laravel, sidekiq } = LIBRARIES;

  it.each([
    ['it is paused', ['HSET', 'mail:meta', 'paused', 1]],
    ['it waits for its rate limit', ['SET', 'mail:limiter', 1, 'PX', HOUR_MS]],
    ['it has been emptied', ['DEL', 'mail:wait']],
  ] as const)('is not stuck if %s', async (_, words) => {
    const leader = await afterWork(bullmq);
    bullmq.add(leader, 'mail');
    expect(await leader.scrapeFor(6)).toBe(1);
    leader.run(...words);
    expect(await leader.scrapeFor(10)).toBe(0);
    expect(leader.idleSeconds()).toBe(0);
  });

  it('is neither stuck nor idle while Sidekiq Pro pauses it, but is if another queue is paused', async () => {
    const leader = await afterWork(sidekiq);
    sidekiq.add(leader, 'mail');
    leader.run('SADD', 'paused', 'mail', 'other');
    expect([await leader.scrapeFor(10), leader.idleSeconds()]).toEqual([0, 0]);
    leader.run('SREM', 'paused', 'mail');
    expect(await leader.scrapeFor(6)).toBe(1);
  });

  it('is only idle if Laravel may have paused it', async () => {
    const leader = await afterWork(laravel);
    laravel.add(leader, 'mail');
    expect([await leader.scrapeFor(10), leader.idleSeconds()]).toEqual([0, 585]);
  });

  it.each([
    ['/0.celery.pidbox', 0],
    ['shop:/0.celery.pidbox', 0],
    ['celery.pidbox', 0],
    ['/1.celery.pidbox', 1],
    ['/0.celeryev/*', 1],
  ])(
    'of Celery, with a subscriber of %s, counts as %i stuck until that is killed',
    async (pattern, count) => {
      const leader = await afterWork(celery);
      celery.add(leader, 'mail');
      leader.run('SADD', '_kombu.binding.celery.pidbox', 'worker');
      const renew = () => {
        celery.hold(leader, 'mail');
        leader.run('omnikv.subscribers', 'gateway', 20_000, 'replace', 'pattern', pattern, 1);
      };
      expect(await leader.scrapeFor(10, renew)).toBe(count);
      expect(await leader.scrapeFor(6, () => celery.hold(leader, 'mail'))).toBe(1);
    },
  );

  it('does not continue the time of a leader that has missed its recovery', async () => {
    const leader = await afterWork(bullmq);
    bullmq.add(leader, 'mail');
    await leader.scrapeFor(1);
    leader.replace();
    bullmq.take(leader, 'mail');
    leader.pass(HOUR_MS);
    bullmq.add(leader, 'mail');
    expect(await leader.scrapeFor(4)).toBe(0);
  });

  it('writes its times once, and not with every scrape or leader', async () => {
    const leader = await afterWork(bullmq);
    bullmq.add(leader, 'mail');
    await leader.scrapeFor(1);
    const { writeCount } = leader;
    await leader.scrapeUnderElections(10);
    expect(leader.writeCount).toBe(writeCount);
  });

  it('counts a delayed job from its due time, and a producer that replaces another as no progress', async () => {
    const leader = await afterWork(bullmq);
    leader.run('ZADD', 'mail:delayed', (leader.redis.wallMs + 600_000) * 4_096, 'soon');
    const debounce = () => {
      leader.run('ZREM', 'mail:delayed', 'later');
      leader.run('ZADD', 'mail:delayed', (leader.redis.wallMs + HOUR_MS) * 4_096, 'later');
    };
    expect(await leader.scrapeFor(9, debounce)).toBe(0);
    expect(leader.text).toContain('oldest_due_age_seconds{library="bullmq",db="0"} 0\n');
    expect(await leader.scrapeFor(7, debounce)).toBe(1);
    expect(leader.sum(/^omnikv_queue_oldest/)).toBe(360);
  });

  it('reports zeros once it has drained, and not its last figures', async () => {
    const leader = new Leader();
    sidekiq.add(leader, 'mail');
    await leader.scrapeFor(1);
    sidekiq.take(leader, 'mail');
    await leader.scrapeFor(1);
    expect(leader.text).toContain(
      'omnikv_queue_jobs{library="sidekiq",db="0",state="waiting"} 0\n',
    );
    expect(leader.text).toContain('oldest_due_age_seconds{library="sidekiq",db="0"} 0\n');
    expect(leader.text).not.toContain('state="stalled"');
  });

  it('adds up its priorities, and progresses through any of them', async () => {
    const leader = await afterWork(celery);
    const addUrgent = () =>
      leader.run('LPUSH', 'mail\x06\x163', JSON.stringify(celeryMessage('mail', 3)));
    celery.add(leader, 'mail');
    addUrgent();
    const work = () => [addUrgent(), celery.take(leader, 'mail\x06\x163')];
    expect(await leader.scrapeFor(10, work)).toBe(0);
    expect([leader.sum(/^omnikv_queues\{/), leader.sum(/state="waiting"/)]).toEqual([1, 2]);
  });

  it('stays stuck under a new leader, unless it has recovered meanwhile', async () => {
    const leader = await afterWork(bullmq);
    for (let count = 0; count < 9; count++) bullmq.add(leader, 'mail');
    await leader.scrapeFor(6);
    leader.replace();
    expect(await leader.scrapeFor(0.5)).toBe(1);
    leader.replace();
    expect(await leader.scrapeFor(1, () => bullmq.take(leader, 'mail'))).toBe(0);
  });

  it('is found at once among many other lists, which do not keep the log busy', async () => {
    const leader = await afterWork(sidekiq);
    const chat = () => {
      for (let count = 0; count < 500; count++) {
        const key = `chat:${leader.nextId()}`;
        leader.redis.exec(['RPUSH', key, 'a', 'b', 'c'], ['LPOP', key]);
      }
    };
    await leader.scrapeFor(0.75, chat);
    const { writeCount } = leader;
    await leader.scrapeFor(0.5, chat);
    expect(leader.writeCount).toBe(writeCount);
    leader.replace();
    sidekiq.add(leader, 'mail');
    expect(await leader.scrapeFor(5.5)).toBe(1);
  });
});

/** How each library records the end of a job. */
const ENDINGS: Record<string, (leader: Leader, hasFailed: boolean) => unknown> = {
  bull: (leader, hasFailed) =>
    leader.run(
      'ZADD',
      hasFailed ? 'mail:failed' : 'mail:completed',
      leader.redis.wallMs,
      leader.nextId(),
    ),
  bullmq: (leader, hasFailed) =>
    leader.run('XADD', 'mail:events', '*', 'event', hasFailed ? 'failed' : 'completed', 'jobId', 1),
  rq: (leader, hasFailed) =>
    leader.run(
      'ZADD',
      hasFailed ? 'rq:failed:mail' : 'rq:finished:mail',
      leader.seconds + 500,
      leader.nextId(),
    ),
  sidekiq(leader, hasFailed) {
    leader.run('INCR', 'stat:processed');
    if (!hasFailed) return;
    leader.run('INCR', 'stat:failed');
    const job = { class: 'Work', args: [], jid: leader.nextId(), queue: 'mail' };
    leader.run('ZADD', 'retry', leader.seconds + 86_400, JSON.stringify(job));
  },
};

describe.each(Object.entries(ENDINGS))('the failures of %s', (label, end) => {
  const { add } = LIBRARIES[label as keyof typeof LIBRARIES];

  it('are timed across elections until a job succeeds', async () => {
    const leader = new Leader();
    add(leader, 'mail');
    end(leader, false);
    await leader.scrapeUnderElections(11, () => end(leader, true));
    expect(leader.failingSeconds).toBe(630);
    await leader.scrapeFor(1, () => [end(leader, false), end(leader, true)]);
    expect(leader.failingSeconds).toBe(0);
  });

  it('are not timed while every other job succeeds', async () => {
    const leader = new Leader();
    add(leader, 'mail');
    for (let scrape = 0; scrape < 10; scrape++) {
      await leader.scrapeFor(0.25, () => end(leader, scrape % 2 === 0));
      expect(leader.failingSeconds).toBe(0);
    }
  });

  it('are not timed beyond the last one, and are forgotten an hour after it', async () => {
    const leader = new Leader();
    add(leader, 'mail');
    await leader.scrapeFor(1, () => end(leader, true));
    await leader.scrapeFor(59);
    expect(leader.failingSeconds).toBe(30);
    await leader.scrapeFor(2);
    expect(leader.failingSeconds).toBe(0);
  });
});

it.each([
  ['bull', 'mail:failed', ['mail:last', 'opts', '{"removeOnComplete":true}']],
  ['rq', 'rq:failed:mail', ['rq:job:last', 'result_ttl', 0]],
] as const)(
  'failures are not timed if %s keeps no trace of a success',
  async (label, failed, job) => {
    const leader = new Leader();
    LIBRARIES[label].add(leader, 'mail');
    leader.run('HSET', ...job);
    await leader.scrapeFor(2, () => leader.run('ZADD', failed, leader.redis.wallMs, 'last'));
    expect(leader.text).not.toMatch(/^omnikv_queue_failing/m);
  },
);

describe('the watch', () => {
  const { bullmq, sidekiq } = LIBRARIES;

  it('names at most 100 queues on request, the stuck ones first, and counts each once', async () => {
    const leader = new Leader(true);
    for (let at = 0; at < 150; at++) bullmq.add(leader, `customer"\n\xff${at}`);
    await afterWork(bullmq, leader);
    bullmq.add(leader, 'mail');
    await leader.scrapeFor(6);
    expect(leader.text).toContain('omnikv_queues_stuck{library="bullmq",db="0",queue="mail"} 1\n');
    expect(leader.text.match(/^omnikv_queues\{.*queue=/gm)).toHaveLength(MAX_NAMED_QUEUES);
    expect([leader.sum(/^omnikv_queues\{/), leader.sum(/state="waiting"/)]).toEqual([151, 151]);
  });

  it('does nothing on a follower, before the first scrape, or long after the last', async () => {
    const leader = new Leader();
    expect(leader.redis.onEvent).toBeUndefined();
    bullmq.add(leader, 'mail');
    expect(await leader.scrape()).toMatch(/^omnikv_/m);
    leader.pass(HOUR_MS);
    expect([leader.redis.onEvent, leader.watch.stuckCount]).toEqual([undefined, undefined]);
    leader.isServing = false;
    expect(await leader.scrape()).not.toMatch(/^omnikv_/m);
    expect(leader.redis.onEvent).toBeUndefined();
  });

  it('counts a message whose priority is no number', async () => {
    const leader = new Leader();
    const properties = {
      delivery_tag: 'tag',
      delivery_info: { routing_key: 'celery' },
      priority: { toString: 1 },
    };
    leader.run('LPUSH', 'celery', JSON.stringify({ body: '', properties }));
    await leader.scrape();
    expect(leader.sum(/^omnikv_queue_jobs\{.*waiting/)).toBe(1);
  });

  it('yields to the event loop between large jobs', async () => {
    const leader = new Leader();
    for (let at = 0; at < 20; at++) sidekiq.add(leader, `${at}`);
    await leader.scrape();
    expect(leader.sliceCount).toBe(0);
    for (let at = 0; at < 20; at++)
      leader.run('LPUSH', `queue:${at}`, `["${'x'.repeat(300_000)}"]`);
    await leader.scrapeFor(0.25);
    expect(leader.sliceCount).toBeGreaterThanOrEqual(20);
  });

  it('takes its record only from an admin, who can change no other setting with it', () => {
    const { redis } = new Leader();
    expect(redis.run(...HIDDEN.expect.encode(['no-archive', '']))).toMatch(/^-ERR syntax/);
    redis.rights = { ...ALL_RIGHTS, isAdmin: false };
    expect(redis.run(...HIDDEN.expect.encode([EXPECTATIONS.workers, 'a']))).toMatch(/^-NOPERM/);
    expect(redis.run(...HIDDEN.forgetGateways.encode([]))).toMatch(/^-NOPERM/);
  });
});
