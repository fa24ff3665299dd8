/**
 * Partial partitions on real processes: which nodes keep serving, and how the cluster recovers.
 *
 * npm run bench -- partitions --vs etcd --repetitions 3 --svg partitions.svg
 *
 * Each run starts a new cluster. Every history of omnikv is recorded and checked, and its file is
 * kept unless it is VALID.
 */

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readArguments } from '../harness/arguments.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { reportTargets, say } from '../harness/targets.ts';
import type { PartitionedSystem } from './cluster.ts';
import { etcdBehindProxies } from './etcd-cluster.ts';
import { partitionedOmnikv } from './omnikv-cluster.ts';
import { plotRuns } from './plot.ts';
import { renderRuns, targetsOf, type Run } from './report.ts';
import { runScenario, type RunOptions } from './run-scenario.ts';
import { DEFAULT_SCENARIOS, scenariosNamed, type Scenario } from './scenario.ts';

const OTHERS: readonly PartitionedSystem[] = [etcdBehindProxies];

interface OneRun extends RunOptions {
  readonly system: PartitionedSystem;
  readonly scenario: Scenario;
  readonly repetition: number;
  readonly historyDirectory: string;
}

async function runOnce({ system, scenario, repetition, ...options }: OneRun): Promise<Run> {
  const { name, electionTimeoutMs } = system;
  const historyPath = join(
    options.historyDirectory,
    `${name}-${scenario.name}-${repetition}.ndjson`,
  );
  const run = await withStarted(
    (directory) => system.start({ directory, nodeCount: scenario.nodeCount, historyPath }),
    (cluster) => runScenario(cluster, scenario, options),
  );
  return { ...run, system: name, electionTimeoutMs, repetition };
}

async function systemsNamed(names: readonly string[]): Promise<readonly PartitionedSystem[]> {
  const systems = [partitionedOmnikv];
  for (const name of names) {
    const system = OTHERS.find((other) => other.name === name);
    if (system === undefined) throw new Error(`--vs ${name}: only etcd is supported`);
    const missing = await system.missing();
    if (missing === undefined) systems.push(system);
    else say(`without ${name}: ${missing}`);
  }
  return systems;
}

async function runAll(given: ReturnType<typeof readArguments>, historyDirectory: string) {
  const systems = await systemsNamed(given.list('vs'));
  const options: RunOptions = {
    cutMs: given.count('cut') * 1_000,
    afterMs: given.count('after') * 1_000,
    callersPerNode: given.count('callers'),
  };
  const runs: Run[] = [];
  for (let repetition = 1; repetition <= given.count('repetitions'); repetition++) {
    for (const scenario of scenariosNamed(given.list('scenario'))) {
      for (const system of systems) {
        // etcd's proxies can cut links, but cannot add loss or delay.
        if (scenario.needsMoreThanCuts && !system.hasLossAndDelay) continue;
        const run = await runOnce({ ...options, system, scenario, repetition, historyDirectory });
        runs.push(run);
        const firstMs = run.firstNewWriteMs?.toFixed(0);
        const first =
          firstMs === undefined ? 'no new write' : `first new write after ${firstMs} ms`;
        say(`${repetition} ${scenario.name} ${system.name}: ${first}`);
      }
    }
  }
  return runs;
}

await runScript('partitions', async () => {
  const given = readArguments({
    ...{ vs: '', scenario: DEFAULT_SCENARIOS.join(','), repetitions: '1', callers: '4' },
    ...{ cut: '5', after: '2', svg: '', histories: '' },
  });
  const [keptDirectory] = given.list('histories');
  const [svgPath] = given.list('svg');
  if (keptDirectory !== undefined) await mkdir(keptDirectory, { recursive: true });
  const historyDirectory = keptDirectory ?? (await mkdtemp(join(tmpdir(), 'omnikv-histories-')));
  let isKept = keptDirectory !== undefined;
  try {
    const runs = await runAll(given, historyDirectory);
    const isBad = ({ verdict }: Run): boolean => verdict !== undefined && verdict !== 'VALID';
    if (runs.some(isBad)) {
      isKept = true;
      say(`the histories are in ${historyDirectory}`);
    }
    if (svgPath !== undefined) await writeFile(svgPath, plotRuns(runs));
    if (!given.isJson) process.stdout.write(`${renderRuns(runs)}\n\n`);
    // The JSON omits the individual writes, which only the plot shows.
    const figures = runs.map(({ acknowledgements, ...run }) => {
      return { ...run, acknowledgedWrites: acknowledgements.length };
    });
    reportTargets({ targets: targetsOf(runs), figures }, given.isJson);
  } finally {
    if (!isKept) await rm(historyDirectory, { recursive: true, force: true });
  }
});
