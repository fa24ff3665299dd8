/**
 * Runs a rescue in the working directory, with a silence of one second instead of 30. It prints each
 * step, and then the outcome or the error. At the step that the argument names, it prints `reached`, and
 * blocks until its input ends. The steps are those of the operator, and `rename N` after the Nth
 * rename in the cluster directory.
 *
 * Usage: stepwise-rescue.js STEP [OPTIONS-AS-JSON]
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

import { completeRescue } from '../../src/features/backup/rescue/rescue-hold.ts';
import { findCluster, manage } from '../../src/core/cluster/index.ts';
import { SurvivorRescue } from '../../src/features/backup/rescue/index.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';
import { placeAt } from '../../src/core/cluster/directory/find-cluster.ts';

const [wanted, given = '{}'] = process.argv.slice(2);
const directory = process.cwd();
const print = (line) => fs.writeSync(1, `${line}\n`);

function at(step) {
  print(step);
  if (!`${step} `.startsWith(`${wanted} `)) return;
  print('reached');
  while (!hasInputEnded()) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
}

/** Node.js makes the pipe non-blocking. */
function hasInputEnded() {
  try {
    return fs.readSync(0, Buffer.alloc(1)) === 0;
  } catch (error) {
    if (error.code !== 'EAGAIN') throw error;
    return false;
  }
}

const { renameSync } = fs;
let renameCount = 0;
fs.renameSync = (from, to) => {
  renameSync(from, to);
  if (/\/rescue\/(?:new\/|old\/|g-)|\/run\//.test(to)) return;
  at(`rename ${++renameCount} ${to}`);
};
syncBuiltinESMExports();

const operator = {
  askForAccess: async () => undefined,
  confirm: async ({ kind }) => at(`confirm ${kind}`),
  onStep: at,
};
const options = { from: [], operator, silenceMs: 1_000, timeoutMs: 90_000, ...JSON.parse(given) };
try {
  if (await completeRescue(placeAt(directory, CLUSTER_FEATURES))) print('completed');
  else {
    const { kind, record } = await new SurvivorRescue(
      manage(findCluster({ features: CLUSTER_FEATURES, directory })),
      { ...options, features: CLUSTER_FEATURES },
    ).run();
    print(`${kind} ${record?.source ?? ''}`);
  }
} catch (error) {
  print(`${error.code}: ${error.message}`);
}
