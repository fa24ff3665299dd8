/**
 * Kills a random node under load and recovers it, round after round. Every fifth round kills all
 * nodes at once.
 *
 * After each round, its history must be linearizable, the keys of earlier rounds must be unchanged,
 * and all nodes must have the same state. At the end, no process and no socket may be left.
 * The seed repeats the choice of nodes and the pauses, but not the timing of real processes.
 *
 * npm run soak -- kill --rounds 50 --seed 7
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '../../src/lab/simulator/base/prng.ts';
import { underCheckedLoad } from '../support/checked-load.js';
import { connectTo, readAll } from '../support/cluster-client.js';
import { createSandbox, socketsOf, withCleanup } from '../support/omnikv.js';
import { processesOf } from '../support/processes.js';
import { readOptions } from '../support/options.js';

const options = readOptions({
  rounds: 50,
  nodes: 3,
  concurrency: 16,
  'all-every': 5,
  seed: String(Date.now() % 1_000_000),
  json: false,
});
const prng = new Prng(options.seed);
const DEADLINE_MS = 30_000;

function say(text) {
  if (!options.json) process.stdout.write(`${text}\n`);
}

/** The load starts before the crash, and stops a little after the recovery. */
async function runRound(sandbox, round) {
  const victim = round % options['all-every'] === 0 ? 'all' : String(prng.int(1, options.nodes));
  const load = { concurrency: options.concurrency, deadlineMs: DEADLINE_MS };
  const report = await underCheckedLoad(sandbox, load, async () => {
    await sleep(prng.int(50, 500));
    await sandbox.ok(['crash', victim]);
    await sleep(prng.int(0, 300));
    await sandbox.ok(['recover']);
    await sleep(prng.int(50, 300));
  });
  await sandbox.ok(['verify', '--timeout', '30s']);
  say(
    `round ${round}/${options.rounds}: crash ${victim}; ${report.operationCount} calls ` +
      `acknowledged, ${report.unknown} unknown, ${report.errors} failed`,
  );
  return report;
}

/** Each round uses new keys, so those in `before` must still have their values. Returns all keys. */
async function requireKept(sandbox, before) {
  const client = connectTo(sandbox.directory, { deadlineMs: DEADLINE_MS });
  const now = await readAll(client, '').finally(() => client.close());
  for (const [key, value] of before) {
    if (now.get(key) !== value) throw new Error(`${key} was ${value}, and is now ${now.get(key)}`);
  }
  return now;
}

async function run(sandbox) {
  await sandbox.ok(['init', '--nodes', String(options.nodes)]);
  await sandbox.ok(['start']);
  const counts = { acknowledged: 0, unknown: 0 };
  let stored = new Map();
  for (let round = 1; round <= options.rounds; round++) {
    const { operationCount, unknown } = await runRound(sandbox, round);
    counts.acknowledged += operationCount;
    counts.unknown += unknown;
    stored = await requireKept(sandbox, stored);
  }
  await sandbox.ok(['stop']);
  const left = [...processesOf(sandbox.directory), ...(await socketsOf(sandbox.directory))];
  if (left.length > 0) throw new Error(`left behind: ${JSON.stringify(left)}`);
  return counts;
}

say(`kill loop: ${options.rounds} rounds on ${options.nodes} nodes, seed ${options.seed}`);
const sandbox = await createSandbox('kill loop');
try {
  const counts = await withCleanup(sandbox, () => run(sandbox));
  const summary = { rounds: options.rounds, seed: options.seed, ...counts };
  if (options.json) process.stdout.write(`${JSON.stringify({ ok: true, ...summary })}\n`);
  say(`${counts.acknowledged} acknowledged calls; no write was lost or applied twice`);
} catch (error) {
  process.stderr.write(`seed ${options.seed}: ${error.stack}\n`);
  process.exitCode = 1;
}
