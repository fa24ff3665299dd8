import { afterAll, beforeAll, describe, test } from 'vitest';

import { hasRedis7 } from '../engine/differential/real-redis.ts';
import { sweep } from '../../../support/sweep.ts';
import { TempCluster } from '../../../support/temp-cluster.ts';
import { compareGateway } from './gateway-comparison.ts';
import { libraryScripts } from './library-scripts.ts';

const STEP_COUNT = sweep({ part: 1_000, whole: 40_000 });

describe.skipIf(!hasRedis7())(
  'the scripts of the installed libraries, among random commands',
  () => {
    let cluster: TempCluster;
    beforeAll(async () => {
      cluster = new TempCluster();
      await cluster.ok('init', '--redis');
      await cluster.ok('start');
    });
    afterAll(() => cluster.dispose());

    test.each([2, 3] as const)(
      'get the same replies through the gateway as from a running Redis in RESP%i',
      { timeout: 900_000 },
      (protocol) =>
        compareGateway(cluster, {
          protocol,
          version: '7.0',
          stepCount: STEP_COUNT,
          scripts: libraryScripts(),
        }),
    );
  },
);
