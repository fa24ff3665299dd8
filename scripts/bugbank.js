/**
 * Searches for a simulator seed that exposes each mutant of the bug bank.
 *
 * Each mutant is bundled into reports/bugbank, and simulated with the features that it names: first
 * with its recorded seed, and then with the seeds 1, 2, 3 and so on. A seed that also fails without
 * the mutation is a bug, and fails the search. --write records the seeds that a test replays in
 * test/bugbank/seeds.ts.
 *
 * npm run bugbank -- --cap 2000 --only 1,2,3 --minutes 5 --write
 */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execaNode } from 'execa';
import { build } from 'rolldown';
import { applyEdits } from '../test/bugbank/apply-edits.ts';
import { MUTANTS } from '../test/bugbank/mutants.ts';
import { isWorthRecording, SEEDS } from '../test/bugbank/seeds.ts';
import { readOptions } from './support/options.js';

const options = readOptions({
  cap: 2_000,
  only: '',
  minutes: 10,
  workers: Math.max(1, Math.min(2, availableParallelism())),
  write: false,
});
const root = resolve(import.meta.dirname, '..');
const place = join(root, 'reports/bugbank');
const worker = join(import.meta.dirname, 'support/hunt-seeds.js');

/** Bundles the simulator with these edits of the source, and returns the path of the bundle. */
async function bundle(name, edits) {
  const transform = (text, path) => {
    const own = edits.filter(({ file }) => file === relative(root, path));
    return own.length === 0 ? undefined : applyEdits(text, own);
  };
  const file = join(place, `${name}.mjs`);
  await build({
    input: join(root, 'src/lab/gateway-simulator/simulate-seed.ts'),
    platform: 'node',
    external: /^[^./]/,
    plugins: [{ name: 'mutant', transform }],
    output: { file },
  });
  return file;
}

/** The verdicts of the unchanged source, by features and seed. */
const controls = new Map();
let lastControl = Promise.resolve();

/** A thread can run only one seed at a time. */
function controlOf(seed, features) {
  const key = `${features} ${seed}`;
  if (!controls.has(key)) {
    lastControl = lastControl.then(async () => (await simulateSeed({ seed, features })).verdict);
    controls.set(key, lastControl);
  }
  return controls.get(key);
}

async function hunt({ id, edits, features = [] }) {
  const file = await bundle(`mutant-${id}`, edits);
  const { cap, minutes } = options;
  const job = { file, features, cap, minutes, recorded: Number(SEEDS.get(id) ?? 1n) };
  const { stdout } = await execaNode(worker, [JSON.stringify(job)], {
    stderr: 'inherit',
    reject: false,
  });
  rmSync(file);
  if (stdout === '') return { kind: 'broken', tried: 0 };
  const found = JSON.parse(stdout);
  if (found.kind !== 'killed') return found;
  const control = await controlOf(BigInt(found.seed), features);
  return control.kind === 'passed' ? found : { ...found, ...control, kind: 'unsound' };
}

function describe(found) {
  switch (found.kind) {
    case 'killed':
      return `${String(found.seed).padStart(5)}  ${found.name}: ${found.message.slice(0, 90)}`;
    case 'survived':
      return `${String(found.tried).padStart(5)}  NOT KILLED`;
    case 'unsound':
      return `    -  SEED ${found.seed} FAILS WITHOUT THE MUTATION: ${found.message}`;
    default:
      return '    -  did not run';
  }
}

function record(seeds) {
  const file = join(root, 'test/bugbank/seeds.ts');
  const text = readFileSync(file, 'utf8');
  const from = text.indexOf('new Map([') + 'new Map(['.length;
  const lines = [...seeds].sort(([a], [b]) => a - b).map(([id, seed]) => `\n  [${id}, ${seed}n],`);
  writeFileSync(file, `${text.slice(0, from)}${lines.join('')}\n]);\n`);
}

rmSync(place, { recursive: true, force: true });
const { simulateSeed } = await import(pathToFileURL(await bundle('source', [])).href);

const only = options.only === '' ? undefined : new Set(options.only.split(',').map(Number));
const waiting = MUTANTS.filter(({ id, unseenBySimulator }) =>
  only === undefined ? unseenBySimulator === undefined : only.has(id),
);
const results = [];
const total = waiting.length;

async function work() {
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    const found = await hunt(mutant);
    results.push({ mutant, found });
    process.stdout.write(`${String(mutant.id).padStart(3)} ${describe(found)}\n`);
  }
}

await Promise.all(Array.from({ length: options.workers }, work));
results.sort((a, b) => a.mutant.id - b.mutant.id);
const killed = results.filter(({ found }) => found.kind === 'killed');
const tried = killed.map(({ found }) => found.seed).sort((a, b) => a - b);
process.stdout.write(`\n${killed.length} of ${total} killed`);
if (tried.length > 0) {
  process.stdout.write(`; seeds: median ${tried[tried.length >> 1]}, most ${tried.at(-1)}`);
}
process.stdout.write('\n');
const seeds = new Map(SEEDS);
for (const { mutant, found } of killed) {
  if (isWorthRecording(mutant, BigInt(found.seed))) seeds.set(mutant.id, found.seed);
  else seeds.delete(mutant.id);
}
if (options.write) record(seeds);
process.exitCode = killed.length === total ? 0 : 1;
