/**
 * A rolling upgrade under load: a cluster of an earlier commit is restarted node by node with the
 * program as it is here, while clients write and read. Then a node is replaced.
 *
 * No request may fail, every acknowledged write must be there, and all nodes must hold one state. The
 * earlier commit is built once and cached; --prepare stops after that step.
 *
 * npm run soak:upgrade -- --from 220eb36 --concurrency 16
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { builtCommit, resolveCommit } from './lab/built-commit.js';
import { CheckedLoad } from './lab/checked-load.js';
import { connectTo, readAll } from './lab/cluster-client.js';
import { createLab, withCleanup } from './lab/omnikv.js';
import { readOptions } from './lab/options.js';
import { realPorts } from './lab/real-ports.js';

/** The last commit before quorum sizes were remembered. */
const BEFORE = '35b0596';
/** Exit status where there is nothing to upgrade from. */
const UNAVAILABLE = 69;
const options = readOptions({ from: BEFORE, concurrency: 16, prepare: false });

async function expectDone(lab, args, bin) {
  const { exit, stdout, stderr } = await lab.run(args, bin);
  if (exit !== 0) throw new Error(`omnikv ${args.join(' ')} ended with ${exit}: ${stderr}`);
  return stdout;
}

/** A node that knows no stop sign would never get past one (M6). */
async function expectMembersToStay(lab) {
  await expectDone(lab, ['restart', '1']);
  await expectDone(lab, ['leader', 'move', '1']);
  const { exit, stderr } = await lab.run(['member', 'remove', '3']);
  if (exit !== 0 && stderr.includes('node 2 runs an earlier version')) return;
  throw new Error(`member remove beside earlier nodes ended with ${exit}: ${stderr}`);
}

async function upgrade(lab, earlier) {
  await expectDone(lab, ['init', '--nodes', '3'], earlier);
  await expectDone(lab, ['start'], earlier);
  const client = connectTo(lab.directory, { maxSessions: options.concurrency });
  const { concurrency } = options;
  const load = new CheckedLoad(client, { concurrency, keyPrefix: 'upgrade-' }, realPorts);
  try {
    load.start();
    await sleep(1_000);
    if (options.from === BEFORE) await expectMembersToStay(lab);
    await expectDone(lab, ['restart', '--rolling']);
    await expectDone(lab, ['member', 'replace', '3']);
    await sleep(1_000);
    await load.stop();
    load.ledger.check(await readAll(client, 'upgrade-'), load.counterKey);
  } finally {
    client.close();
  }
  await expectDone(lab, ['verify']);
  await expectDone(lab, ['stop']);
  await expectDone(lab, ['verify', '--files', 'all']);
  const { acknowledged, unknown, violations } = load.ledger.counts();
  const { failedCount } = load;
  process.stdout.write(
    `${options.from} to here: ${acknowledged} acknowledged writes, ${failedCount} failed, ${unknown} unknown\n`,
  );
  if (violations.length > 0) throw new Error(violations.join('\n'));
  if (failedCount + unknown > 0) throw new Error('requests failed while nodes were restarted');
}

const commit = resolveCommit(options.from);
if (commit === undefined) {
  process.stderr.write(
    `no upgrade: ${options.from} is not in this clone (git fetch --unshallow)\n`,
  );
  process.exit(UNAVAILABLE);
}

const earlier = join(builtCommit(commit), 'bin/run.js');
if (!options.prepare) {
  const lab = await createLab('upgrade');
  await withCleanup(lab, () => upgrade(lab, earlier));
}
