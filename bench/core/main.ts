/**
 * The speed of the log library without disks and sockets, against the Rust crate `omnipaxos`.
 *
 * npm run bench -- core --pairs 5
 *
 * The comparison needs `cargo`. `--against COMMIT` builds that commit and compares with it instead.
 * `--only burst` skips that comparison, and only checks that a burst takes linear time.
 * `--name NAME` gives the servers of this checkout a `clusterName`.
 */

import { readArguments } from '../harness/arguments.ts';
import { runScript } from '../harness/script.ts';
import { targetOf, type Comparison } from '../harness/comparison.ts';
import { builtCommit, commitOf } from '../../scripts/support/built-commit.ts';
import { reportTargets } from '../harness/targets.ts';
import { checkoutProgram, compareBursts, compareCore, rustProgram } from './comparisons.ts';

await runScript('core', async () => {
  const given = readArguments({ against: '', name: '', only: 'rate,burst', pairs: '5' });
  const [revision] = given.list('against');
  const rounds = { count: given.count('pairs') };
  const [name] = given.list('name');
  const parts = given.subset('only');
  const figures: Comparison[] = [];
  if (parts.includes('rate')) {
    const other =
      revision === undefined
        ? await rustProgram()
        : checkoutProgram(revision, builtCommit(commitOf(revision)));
    figures.push(...(await compareCore(other, rounds, name)));
  }
  if (parts.includes('burst')) figures.push(...(await compareBursts(rounds, name)));
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
