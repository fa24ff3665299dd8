/** What a running archive costs BullMQ: in the rate of jobs, and in stored bytes for each job. */

import { readArguments } from '../harness/arguments.ts';
import { compareInPairs } from '../harness/feature-cost.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { withRedis } from '../redis/ioredis.ts';
import { jobRate } from '../redis/jobs.ts';
import { startOmnikv, type Endpoint } from '../redis/servers.ts';
import { whileArchived } from './while-archived.ts';

const PRODUCER_COUNT = 50;
const ROUND_MS = 2_000;
const WARM_UP_MS = 10_000;

await runScript('archive', async () => {
  const options = readArguments({ pairs: '12' });
  await withStarted(startOmnikv, (plain) =>
    withStarted(startOmnikv, async (archived, directory) => {
      const rateOf = (side: Endpoint) => () => jobRate(side, PRODUCER_COUNT, ROUND_MS);
      const { result, sizeBytes } = await whileArchived(directory, async () => {
        for (const side of [plain, archived]) await jobRate(side, PRODUCER_COUNT, WARM_UP_MS);
        return await compareInPairs({
          what: 'BullMQ jobs with an archive in a directory',
          against: 'no archive',
          goal: { atLeast: 0.9 },
          pairCount: options.count('pairs'),
          rateWith: rateOf(archived),
          rateWithout: rateOf(plain),
        });
      });
      const lastId = await withRedis({ path: archived.path }, (redis) => redis.get('bull:rate:id'));
      const bytesPerJob = Math.round(sizeBytes / Number(lastId));
      const size: Row = {
        cells: ['Size of the archive for each job', `${bytesPerJob} bytes`, '', ''],
      };
      reportRows([rowOf(result), size], options.isJson);
    }),
  );
});
