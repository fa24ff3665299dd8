/** An application's test for `node --test`. It goes on until FAILOVERS nodes have been restarted. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, QueueEvents, Worker } from 'bullmq';

const { REDIS_URL, OMNIKV_DIR, FAILOVERS } = process.env;

function startCount() {
  const logs = join(OMNIKV_DIR, 'logs');
  const texts = readdirSync(logs)
    .filter((name) => name.startsWith('node'))
    .map((name) => readFileSync(join(logs, name), 'utf8'));
  return texts.join('').split('"event":"started"').length - 1;
}

test('every job runs once, in order, and returns its result', async (context) => {
  const options = { connection: { url: REDIS_URL } };
  const [added, done, errors] = [[], [], []];
  const queue = new Queue('mail', options);
  const events = new QueueEvents('mail', { ...options, lastEventId: '0' });
  const worker = new Worker('mail', async ({ data }) => done.push(data.number), options);
  for (const each of [worker, events, queue]) {
    each.on('error', (error) => errors.push(error));
    context.after(() => each.close());
  }
  const goal = startCount() + Number(FAILOVERS);
  for (let number = 1; number <= 10 || startCount() < goal; number++) {
    const job = await queue.add('send', { number });
    added.push(number);
    assert.equal(await job.waitUntilFinished(events), number);
    await sleep(10);
  }
  assert.deepEqual(done, added);
  assert.equal(await queue.getCompletedCount(), added.length);
  assert.deepEqual(errors, []);
});
