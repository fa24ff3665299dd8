/**
 * Runs `member abandon` in the working directory, and stops at one step: it prints `reached`, and goes on
 * when its input ends. Then it prints `done` or the id of its error.
 *
 * Usage: stepwise-abandon.js checked|halfNarrowed|narrowed|proposed NODE...
 */

import { once } from 'node:events';

import { abandonMembers } from '../../src/core/admin/index.ts';
import {
  chooseCluster,
  locateCluster,
  NO_PROVISIONER,
  reach,
} from '../../src/core/cluster/index.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

const [wanted, ...named] = process.argv.slice(2);
const cluster = reach(locateCluster({ ...chooseCluster({}), features: CLUSTER_FEATURES }));
let stop;

async function at(step) {
  if (step !== wanted) return;
  if (stop === undefined) console.log('reached');
  await (stop ??= once(process.stdin.resume(), 'end'));
}

async function connect() {
  const client = await cluster.connect();
  let firstNarrowing;
  const send = async (body, options) => {
    if (body.kind === 'abandon' && !body.isCheck) {
      await at('checked');
      if (firstNarrowing === undefined) return await (firstNarrowing = client.send(body, options));
      await firstNarrowing.catch(() => undefined);
      await at('halfNarrowed');
    }
    if (body.kind === 'reconfigure') await at('narrowed');
    const answer = await client.send(body, options);
    if (body.kind === 'reconfigure') await at('proposed');
    return answer;
  };
  return { send, close: () => client.close() };
}

const stepwise = Object.create(cluster, { connect: { value: connect } });
const request = { named: named.map(Number), timeoutMs: 15_000 };
await abandonMembers(stepwise, NO_PROVISIONER, request).then(
  () => console.log('done'),
  (error) => console.log(error.code, error.message),
);
process.exit(0);
