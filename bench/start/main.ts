/**
 * How long a command takes compared with an empty Node process, and how soon a new cluster accepts
 * its first write, from the command line and in a test.
 *
 * npm run bench -- start --only get,put --repetitions 21 --starts 5
 *
 * Each command runs as its own process, interleaved with `node -e 0`.
 */

import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { readArguments } from '../harness/arguments.ts';
import { runScript } from '../harness/script.ts';
import { withSystem } from '../systems/use-system.ts';
import { besideNode, millisecondsOf, nodeStartMs } from './node-start.ts';
import { BIN, runOmnikv } from '../omnikv/omnikv-system.ts';
import { omnikvAlone } from '../systems/systems.ts';
import { reportTargets, say, type Target } from '../harness/targets.ts';

const MAX_RATIO = 1.6;
const MAX_START_RATIO = 25;
/** The targets for a test cluster, by its number of nodes. */
const MAX_TEST_RATIOS = new Map([
  [1, 7],
  [3, 12],
]);
const TEST_CLUSTER = fileURLToPath(new URL('test-cluster.ts', import.meta.url));

const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  get: ['get', 'key'],
  put: ['put', 'key', '5'],
  incr: ['incr', 'key'],
  cas: ['cas', 'same', '5', '5'],
  del: ['del', 'other'],
  'get --meta': ['get', 'key', '--meta'],
};
/** The commands that have a target. The others are only reported. */
const PROMISED = ['get', 'put', 'incr', 'cas', 'del'];

interface Commands {
  readonly node: readonly number[];
  readonly commands: ReadonlyMap<string, readonly number[]>;
}

async function measureCommands(names: readonly string[], repetitions: number): Promise<Commands> {
  const node: number[] = [];
  const commands = new Map(names.map((name) => [name, [] as number[]]));
  await withSystem(omnikvAlone, 3, async (_, directory) => {
    await runOmnikv(directory, 'put', 'same', '5');
    await runOmnikv(directory, 'put', 'key', '5');
    for (let repetition = 0; repetition < repetitions; repetition++) {
      node.push(await nodeStartMs());
      for (const [name, timesMs] of commands) {
        timesMs.push(await millisecondsOf([BIN, ...COMMANDS[name]!, '--dir', directory]));
      }
    }
  });
  return { node, commands };
}

interface Starts {
  readonly clusterMs: readonly number[];
  readonly nodeMs: readonly number[];
}

async function measureStarts(starts: number): Promise<Starts> {
  const [clusterMs, nodeMs]: [number[], number[]] = [[], []];
  if (starts === 0) return { clusterMs, nodeMs };
  await withSystem(omnikvAlone, 3, async (_, directory) => {
    for (let i = 0; i < starts; i++) {
      await runOmnikv(directory, 'stop');
      nodeMs.push(await nodeStartMs());
      const startedMs = performance.now();
      await runOmnikv(directory, 'start');
      await runOmnikv(directory, 'put', 'first', String(i));
      clusterMs.push(performance.now() - startedMs);
      say(`start ${i + 1}: ${(clusterMs.at(-1) ?? NaN).toFixed(0)} ms`);
    }
  });
  return { clusterMs, nodeMs };
}

async function measureTestCluster(nodeCount: number, starts: number): Promise<Starts> {
  const [clusterMs, nodeMs]: [number[], number[]] = [[], []];
  for (let i = 0; i < starts; i++) {
    nodeMs.push(await nodeStartMs());
    const words = [TEST_CLUSTER, String(nodeCount)];
    clusterMs.push(Number((await promisify(execFile)(process.execPath, words)).stdout));
  }
  return { clusterMs, nodeMs };
}

await runScript('start', async () => {
  const only = Object.keys(COMMANDS).join(',');
  const given = readArguments({ only, repetitions: '21', starts: '5' });
  const names = given.subset('only');
  const { node, commands } = await measureCommands(names, given.count('repetitions'));
  const starts = await measureStarts(given.count('starts'));
  const tests: Target[] = [];
  for (const [nodeCount, maxRatio] of MAX_TEST_RATIOS) {
    const { clusterMs, nodeMs } = await measureTestCluster(nodeCount, given.count('starts'));
    const what = `startCluster({ nodes: ${nodeCount} }) to the first acknowledged write`;
    tests.push(besideNode(what, clusterMs, nodeMs, maxRatio));
  }
  const targets = [
    besideNode('node -e 0', node, node),
    ...[...commands].map(([name, times]) =>
      besideNode(`omnikv ${name}`, times, node, PROMISED.includes(name) ? MAX_RATIO : undefined),
    ),
    besideNode(
      'omnikv start to the first acknowledged write',
      starts.clusterMs,
      starts.nodeMs,
      MAX_START_RATIO,
    ),
    ...tests,
  ];
  const figures = { node, commands: Object.fromEntries(commands), starts };
  reportTargets({ targets, figures }, given.isJson);
});
