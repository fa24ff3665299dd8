/**
 * Throughput and latency of omnikv and other systems under any load.
 *
 * npm run bench -- load --vs skeleton,etcd --op put --concurrency 256 --repetitions 5
 *
 * Each repetition starts, loads and stops one system after the other, so that none disturbs
 * another. The systems are interleaved, because a shared machine drifts.
 */

import { writeFile } from 'node:fs/promises';
import { runScript } from '../harness/script.ts';
import { renderCsv } from './csv.ts';
import { readBenchOptions, type BenchOptions, type RunOptions } from './options.ts';
import { renderRatios, renderResults, type Measurement } from './report.ts';
import { requireInstalled, runOnce } from './run.ts';

async function runAll(options: BenchOptions): Promise<readonly Measurement[]> {
  const measurements: Measurement[] = [];
  for (let repetition = 1; repetition <= options.repetitions; repetition++) {
    for (const entry of options.systems) {
      const run = await runOnce(entry, options.run);
      measurements.push({ system: entry.system.name, repetition, ...run });
      const rate = Math.round(run.result.opsPerSecond).toLocaleString('en');
      process.stderr.write(
        `${repetition}/${options.repetitions} ${entry.system.name}: ${rate}/s\n`,
      );
    }
  }
  return measurements;
}

function describe({ operation, concurrency, ratePerSecond, ...rest }: RunOptions): string {
  const loop = ratePerSecond === undefined ? 'closed loop' : `${ratePerSecond} a second`;
  const callers = `${concurrency} callers in ${rest.processCount} process(es)`;
  return `${operation}, ${rest.valueBytes} bytes, ${rest.keyCount} keys ${rest.distribution}, ${callers}, ${loop}`;
}

async function print(options: BenchOptions, measurements: readonly Measurement[]): Promise<void> {
  const { run, systems, csvPath } = options;
  if (csvPath !== undefined) await writeFile(csvPath, renderCsv(measurements));
  if (options.isJson) {
    process.stdout.write(`${JSON.stringify({ options: run, measurements })}\n`);
    return;
  }
  process.stdout.write(`${describe(run)}\n`);
  for (const { system } of systems) process.stdout.write(`${system.name}: ${system.durability}\n`);
  process.stdout.write(`${renderResults(measurements)}\n${renderRatios(measurements, 'omnikv')}\n`);
}

await runScript('load', async () => {
  const options = readBenchOptions(process.argv.slice(2));
  await requireInstalled(options.systems);
  await print(options, await runAll(options));
});
