/**
 * A loop calls `append` on one of three servers, which exchange no message until it has ended.
 *
 * `node burst.ts CHECKOUT leader|follower ENTRY_COUNT REPETITIONS [CLUSTER_NAME]` prints the mean CPU
 * time in milliseconds from the first call until all three servers have decided the last entry.
 */

import { decideUpTo, electLeader, serversOf } from './servers.ts';

const [checkoutPath = '', role, entryCountText, repetitionsText, clusterName = ''] =
  process.argv.slice(2);
const newServers = await serversOf(checkoutPath, clusterName);

function burstMs(entryCount: number): number {
  const servers = newServers();
  const leader = electLeader(servers);
  const proposer = role === 'leader' ? leader : servers.find((server) => server !== leader)!;
  const start = process.cpuUsage();
  for (let i = 0; i < entryCount; i++) proposer.append({ key: `key${i}`, value: BigInt(i) });
  decideUpTo(servers, entryCount);
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1_000;
}

function meanMs(entryCount: number, repetitions: number): number {
  let totalMs = 0;
  for (let done = 0; done < repetitions; done++) totalMs += burstMs(entryCount);
  return totalMs / repetitions;
}

const [entryCount, repetitions] = [Number(entryCountText), Number(repetitionsText)];
// A run that is not counted comes first, so that V8 has compiled the code.
meanMs(entryCount, repetitions);
process.stdout.write(String(meanMs(entryCount, repetitions)));
