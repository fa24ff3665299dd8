/**
 * The speed of the log library without disks and sockets, against the Rust crate `omnipaxos`.
 *
 * npm run bench -- core --pairs 5
 *
 * The comparison needs `cargo`. `--against COMMIT` builds that commit and compares with it instead.
 * `--name NAME` gives the servers of this checkout a `clusterName`.
 */

import { readArguments } from '../harness/arguments.js';
import { runScript } from '../harness/script.js';
import { targetOf } from '../harness/comparison.js';
import { builtCommit, commitOf } from '../gate/builds.js';
import { reportTargets } from '../harness/targets.js';
import { checkoutProgram, compareCore, rustProgram } from './comparisons.js';

await runScript('core', async () => {
  const given = readArguments({ against: '', name: '', pairs: '5' });
  const [revision] = given.list('against');
  const rounds = { count: given.count('pairs') };
  const other =
    revision === undefined
      ? await rustProgram()
      : checkoutProgram(revision, builtCommit(commitOf(revision)));
  const figures = await compareCore(other, rounds, given.list('name')[0]);
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
