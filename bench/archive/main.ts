/** What a running archive costs BullMQ: in the rate of jobs, and in stored bytes for each job. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { intervalOf } from '../gate/verdict.js';
import { readArguments } from '../harness/arguments.js';
import { runScript, withStarted } from '../harness/script.js';
import { figure, reportTargets, say } from '../harness/targets.js';
import { BIN, runOmnikv } from '../omnikv/omnikv-system.js';
import { startProcess, stopProcess, untilReady } from '../processes.js';
import { withRedis } from '../redis/ioredis.js';
import { jobRate } from '../redis/jobs.js';
import { startOmnikv } from '../redis/servers.js';

const PRODUCER_COUNT = 50;
const ROUND_MS = 2_000;
const WARM_UP_MS = 10_000;

/** Runs `work` while the cluster in `directory` is archived, and returns the archive's size. */
async function whileArchived(directory: string, work: () => Promise<void>): Promise<number> {
  const [archive, log] = [join(directory, 'archive'), join(directory, 'archiver.log')];
  const words = [BIN, 'backup', archive, '--follow', '--dir', directory];
  const archiver = startProcess(process.execPath, words, log);
  try {
    const isCurrent = () => Promise.resolve(readFileSync(log, 'utf8').includes('is up to date'));
    await untilReady('the archive', isCurrent, 60_000);
    await work();
  } finally {
    await stopProcess(archiver);
  }
  const answer = await runOmnikv(directory, 'entries', archive, '--check', '--json');
  const { sizeBytes, ranges } = JSON.parse(answer) as { sizeBytes: number; ranges: unknown[] };
  if (archiver.exitCode !== 0 || ranges.length !== 1) throw new Error('the archive is incomplete');
  return sizeBytes;
}

await runScript('archive', async () => {
  const options = readArguments({ pairs: '12' });
  await withStarted(startOmnikv, (plain) =>
    withStarted(startOmnikv, async (archived, directory) => {
      const ratios: number[] = [];
      const sizeBytes = await whileArchived(directory, async () => {
        const sides = [plain, archived];
        for (const side of sides) await jobRate(side, PRODUCER_COUNT, WARM_UP_MS);
        while (ratios.length < options.count('pairs')) {
          const rates = new Map<object, number>();
          for (const side of sides.reverse())
            rates.set(side, Math.round(await jobRate(side, PRODUCER_COUNT, ROUND_MS)));
          say(`${rates.get(archived)} jobs/s with an archive, ${rates.get(plain)} without`);
          ratios.push(rates.get(archived)! / rates.get(plain)!);
        }
      });
      const lastId = await withRedis({ path: archived.path }, (redis) => redis.get('bull:rate:id'));
      const bytesPerJob = Math.round(sizeBytes / Number(lastId));
      const { ratio, low, high } = intervalOf(ratios);
      const targets = [
        figure(
          'jobs ÷ no archive',
          `${ratio.toFixed(2)} (${low.toFixed(2)} to ${high.toFixed(2)})`,
        ),
        figure('archive for each job', `${bytesPerJob} bytes`),
      ];
      reportTargets({ targets, figures: { ratio, low, high, bytesPerJob } }, options.isJson);
    }),
  );
});
