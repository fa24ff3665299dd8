/** Mutants of what job queues rely on: wake-ups, messages and consumer groups (G16, G17). */

import assert from 'node:assert/strict';

import type { Effect } from '../../../src/core/store/kv/redis/model/effect.ts';
import type * as FeedModule from '../../../src/features/redis/replica/event-feed.ts';
import type * as LocalRedisModule from '../../features/redis/engine/local-redis.ts';
import type { Load, Mutant } from '../mutant.ts';

const FEED = 'src/features/redis/replica/event-feed.ts';
const features = ['redis'] as const;

/** Returns the responses to a poll from index 0, on a node that has applied one entry. */
async function responsesAfter(load: Load, entry: Effect | 'in a snapshot') {
  const { EventFeed } = await load<typeof FeedModule>(FEED);
  const stateMachine = { appliedIdx: 0, isReadable: true };
  const feed = new EventFeed({ stateMachine, maxLargeBytes: () => 0, prefixesOf: () => [''] });
  stateMachine.appliedIdx = 1;
  if (entry === 'in a snapshot') feed.restartAt(1);
  else feed.record(0, entry);
  const responses: string[] = [];
  const sink = {
    reply: (_id: number, body: { kind: string }) => void responses.push(body.kind),
  };
  const wantsKeys = entry !== 'in a snapshot';
  feed.submit(
    { sink, requestId: 1, arrivedAtMs: 0, deadlineAtMs: 1_000 },
    { kind: 'redisEvents', since: 0, waitMs: 500, wantsKeys, wantsMessages: !wantsKeys },
    undefined,
  );
  feed.answer(0, 0);
  return responses;
}

export const REDIS_QUEUE_MUTANTS: readonly Mutant[] = [
  {
    id: 118,
    title: 'a new member of a sorted set wakes no blocked client',
    takenFrom: 'rule G17',
    edits: [{ file: FEED, find: " || edit.kind === 'zsetPut'", replace: '' }],
    features,
    async kill(load) {
      const edit = { kind: 'zsetPut', member: 'job', score: 1 } as const;
      const responses = await responsesAfter(load, { kind: 'edit', db: 0, key: 'due', edit });
      assert.deepEqual(responses, ['changes']);
    },
  },
  {
    id: 119,
    title: 'a node skips the messages in a snapshot without telling the subscriber',
    takenFrom: 'rule G16',
    edits: [{ file: FEED, find: 'poll.since < firstIdx', replace: 'false' }],
    features,
    async kill(load) {
      assert.deepEqual(await responsesAfter(load, 'in a snapshot'), ['refused']);
    },
  },
  {
    id: 120,
    title: 'a consumer group keeps its position, and hands an entry to a second consumer',
    takenFrom: "the manual of Redis's XREADGROUP",
    edits: [
      {
        file: 'src/features/redis/engine/commands/streams/read.ts',
        find: 'group.advance(lastId, readCount);',
        replace: '',
      },
    ],
    features,
    async kill(load) {
      const { LocalRedis } = await load<typeof LocalRedisModule>(
        'test/features/redis/engine/local-redis.ts',
      );
      const redis = new LocalRedis();
      const run = (line: string) => redis.run(...line.split(' '));
      run('XADD jobs 1-0 job a');
      run('XGROUP CREATE jobs workers 0');
      assert.match(run('XREADGROUP GROUP workers ann STREAMS jobs >'), /1-0/);
      assert.equal(run('XREADGROUP GROUP workers bob STREAMS jobs >'), '*-1\r\n');
    },
  },
];
