/**
 * A program that loads a cluster from a test host until its standard input ends.
 *
 * node host-load.js HISTORY PAUSE_MS
 *
 * It finds the cluster as any program does, and records its mixed workload in HISTORY. It also
 * writes keys that nothing overwrites, and prints a line for each one that is acknowledged. At the
 * end it reads them back, and prints one line of JSON with those that are missing.
 */

import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { startRecording } from '../../src/lab/checker/recording.ts';
import { scanAll } from '../../src/core/client/index.ts';
import { connectToCluster } from '../../src/core/cluster/directory/connect-to-cluster.ts';
import { chooseCluster, locateCluster } from '../../src/core/cluster/directory/find-cluster.ts';
import { OmnikvError } from '../../src/core/base/errors.ts';
import { RecordedWorkload } from '../../src/lab/load/recorded-workload.ts';
import { nodeRandom } from '../../src/core/base/platform/node/node-random.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

const CALLERS = 4;
/** The pause of a caller between two requests. */
const PAUSE_MS = Number(process.argv[3]);

const client = await connectToCluster(
  locateCluster({ ...chooseCluster({}), features: CLUSTER_FEATURES }),
  { deadlineMs: 3_000 },
);
const lines = [];
const recorded = startRecording({ writeLine: (line) => lines.push(line) })(client);
const workload = new RecordedWorkload(
  { operation: 'mixed', keyCount: 4, valueSizeBytes: 8 },
  nodeRandom,
);
const prefix = `${randomUUID()}/`;
const acknowledged = [];
let attemptCount = 0;
let isRunning = true;
process.stdin.on('end', () => (isRunning = false)).resume();

async function repeat(call) {
  while (isRunning) {
    await call().catch((error) => {
      if (!(error instanceof OmnikvError)) throw error;
    });
    await sleep(PAUSE_MS);
  }
}

async function putNewKey() {
  const key = `${prefix}${attemptCount++}`;
  await client.send({
    kind: 'put',
    key,
    value: { kind: 'text', value: key },
    condition: undefined,
  });
  acknowledged.push(key);
  process.stdout.write('acknowledged\n');
}

const callers = Array.from({ length: CALLERS }, () => repeat(() => workload.call(recorded)));
await Promise.all([...callers, repeat(putNewKey)]);
await workload.readAll(recorded);
const { items } = await scanAll(client, { prefix, deadlineMs: 60_000 });
const stored = new Set(items.map(({ key }) => key));
writeFileSync(process.argv[2], `${lines.join('\n')}\n`);
const missing = acknowledged.filter((key) => !stored.has(key));
process.stdout.write(`${JSON.stringify({ missing })}\n`);
client.close();
