/**
 * The speed of the log library without disks and sockets, against the Rust crate `omnipaxos`.
 *
 * npm run bench:core -- --pairs 5
 *
 * The comparison needs `cargo`. `--against COMMIT` builds that commit and compares with it instead.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { readArguments } from '../bench-options.js';
import { runScript } from '../bench-run.js';
import { targetOf, type Comparison, type Rounds } from '../comparison.js';
import { checkOut, commitOf, removeCheckout } from '../gate/checkout.js';
import { reportTargets, say } from '../targets.js';
import { checkoutProgram, compareCore, rustProgram } from './comparisons.js';

async function compareWithCommit(
  revision: string,
  rounds: Pick<Rounds, 'count'>,
): Promise<Comparison[]> {
  const commit = await commitOf(revision);
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-core-'));
  const path = join(directory, 'against');
  try {
    say(`${revision}: installing and building`);
    await checkOut(commit, path);
    return await compareCore(checkoutProgram(revision, path), rounds);
  } finally {
    await removeCheckout(path);
    await rm(directory, { recursive: true, force: true });
  }
}

await runScript('bench:core', async () => {
  const given = readArguments({ against: '', pairs: '5' });
  const [revision] = given.list('against');
  const rounds = { count: given.count('pairs') };
  const figures =
    revision === undefined
      ? await compareCore(await rustProgram(), rounds)
      : await compareWithCommit(revision, rounds);
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
