/**
 * Transactions, locks, watches and expiry, against etcd and against plain puts in the same run.
 *
 * npm run bench -- coordination --repetitions 3 --duration 3 --vs etcd,puts
 */

import { readArguments } from '../harness/arguments.js';
import { runScript } from '../harness/script.js';
import { targetOf, withContestants } from '../harness/comparison.js';
import { reportTargets } from '../harness/targets.js';
import { compareWithEtcd, compareWithPlainPuts } from './comparisons.js';

await runScript('coordination', async () => {
  const given = readArguments({ repetitions: '3', duration: '3', vs: 'etcd,puts' });
  const others = given.subset('vs');
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const figures = await withContestants('etcd', async (contestants) => [
    ...(others.includes('etcd') ? await compareWithEtcd(contestants, rounds) : []),
    ...(others.includes('puts')
      ? await compareWithPlainPuts(contestants.own.directory, rounds)
      : []),
  ]);
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
