import { afterAll, beforeAll, describe, test } from 'vitest';

import { TempCluster } from '../support/temp-cluster.js';
import { compareGateway } from './gateway-comparison.js';
import { casesOf } from './library-scripts.js';

/**
 * A lock and a rate limiter in the manner of the libraries. A recording cannot use the libraries' own
 * scripts, because they depend on what is installed. `library-scripts.e2e.test.ts` compares those.
 */
const SCRIPTS = casesOf(
  [
    `for _, key in ipairs(KEYS) do if redis.call('exists', key) == 1 then return 0 end end
     for _, key in ipairs(KEYS) do redis.call('set', key, ARGV[1], 'PX', ARGV[2]) end
     return #KEYS`,
    `if redis.call('get', KEYS[1]) ~= ARGV[1] then return false end
     return redis.call('pexpire', KEYS[1], ARGV[2])`,
    `if redis.pcall('get', KEYS[1]) == ARGV[1] then return redis.call('del', unpack(KEYS)) end`,
    `redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
     return {redis.call('incrby', KEYS[1], ARGV[1]), redis.call('pttl', KEYS[1])}`,
  ],
  ['tm', 'tm', 't', 'ns'],
  3,
);

describe('random commands', () => {
  let cluster: TempCluster;
  beforeAll(async () => {
    cluster = new TempCluster();
    await cluster.ok('init', '--redis');
    await cluster.ok('start');
  });
  afterAll(() => cluster.dispose());

  test.each([2, 3] as const)(
    'get the same replies through the gateway as from Redis in RESP%i',
    (protocol) => {
      const recording = `gateway-resp${protocol}`;
      return compareGateway(cluster, { protocol, stepCount: 1_000, scripts: SCRIPTS, recording });
    },
  );
});
