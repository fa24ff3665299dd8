/**
 * Transactions, locks, watches and expiry, against etcd and against plain puts in the same run.
 *
 * npm run bench -- coordination --repetitions 3 --duration 3 --vs etcd,puts
 */

import { readArguments } from '../harness/arguments.ts';
import { runScript } from '../harness/script.ts';
import { targetOf, withContestant, withContestants } from '../harness/comparison.ts';
import { reportTargets } from '../harness/targets.ts';
import { omnikvAlone } from '../systems/systems.ts';
import { compareWithEtcd, compareWithPlainPuts } from './comparisons.ts';

await runScript('coordination', async () => {
  const given = readArguments({ repetitions: '3', duration: '3', vs: 'etcd,puts' });
  const others = given.subset('vs');
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const againstEtcd = others.includes('etcd')
    ? await withContestants('etcd', (contestants) => compareWithEtcd(contestants, rounds))
    : [];
  const againstPuts = others.includes('puts')
    ? await withContestant(omnikvAlone, ({ directory }) => compareWithPlainPuts(directory, rounds))
    : [];
  const figures = [...againstEtcd, ...againstPuts];
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
