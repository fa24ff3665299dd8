/** Libraries that do not wait for the confirmation of a subscription miss no message (G66). */

import { afterAll, beforeAll, describe, it } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { sweep } from '../support/sweep.ts';
import { Clients } from './clients.js';
import { LACKS_VENV, startRounds, startService, VENV_PYTHON } from './programs.js';
import { runOnce, runThroughKills } from './run-flows.js';

const TRIES = sweep({ part: 40, whole: 1_000 });
const KILLS = sweep({ part: 1, whole: 10 });

function celery(clients) {
  const worker = ['-m', 'celery', '--app', 'celery_results', 'worker', '--pool', 'solo'];
  startService(clients, [VENV_PYTHON, ...worker]);
  return startRounds(clients, [VENV_PYTHON, 'python/celery_results.py']);
}

const channels = (clients) => startRounds(clients, [VENV_PYTHON, 'python/channels_layer.py']);

/** A flow whose round consists of this many tries. */
const repeated = (open, count) => ({
  lacks: LACKS_VENV,
  open(clients) {
    const tryOnce = open(clients);
    return async (key) => {
      for (let at = 0; at < count; at++) await tryOnce(`${key}:${at}`);
    };
  },
});

let cluster;
beforeAll(async () => void (cluster = await startCluster({ redis: true })));
afterAll(() => cluster.close());

describe.for([
  { name: "Celery's AsyncResult.get()", open: celery },
  { name: 'Django Channels', open: channels },
])('$name misses no message', { timeout: 600_000 }, ({ open }) => {
  it(`in ${TRIES} tries`, ({ skip }) =>
    runOnce(repeated(open, TRIES), new Clients(cluster.redisUrl, cluster.dir), skip));

  it(`in ${TRIES} tries while leaders are killed`, async ({ skip }) => {
    if (LACKS_VENV) skip(`${LACKS_VENV} is not installed`);
    // At least two rounds run for each kill.
    await runThroughKills([repeated(open, TRIES / KILLS / 2)], cluster, KILLS);
  });
});
