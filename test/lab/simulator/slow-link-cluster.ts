/** A simulated cluster with a gateway, whose links are so slow that 100 KB take a second. */

import { FAIR, type LinkWeather } from '../../../src/lab/simulator/network/path.ts';
import { SimulatedCluster } from '../../features/redis/gateway/simulated-gateway.ts';

export const BYTES_PER_SECOND = 100_000;

export async function slowLinkCluster(
  weather: LinkWeather = { ...FAIR, bytesPerSecond: BYTES_PER_SECOND },
) {
  const cluster = new SimulatedCluster('slow links');
  const { world } = cluster;
  const gateway = cluster.startGateway();
  const client = gateway.connect();
  await client.run('SET small v');
  await cluster.pass(700);
  const leader = cluster.leader!;
  const followers = world.pids.filter((pid) => pid !== leader) as [number, number];
  const setWeather = (pid: number, next: LinkWeather): void => {
    for (const other of world.pids.filter((each) => each !== pid)) {
      world.network.setWeather(pid, other, next);
      world.network.setWeather(other, pid, next);
    }
  };
  for (const pid of world.pids) setWeather(pid, weather);
  const count = (): number => {
    const marks = world.marks.counts();
    return (marks['leadership lost'] ?? 0) + (marks['quorum lost'] ?? 0);
  };
  const before = count();
  const put = (sizeBytes: number): Promise<unknown> => {
    const value = { kind: 'bytes', value: new Uint8Array(sizeBytes) } as const;
    const operation = { kind: 'put', key: 'large', value, condition: undefined } as const;
    return gateway.client.send(operation, { deadlineMs: 60_000 });
  };
  /** How often a leader has lost its ballot or its quorum. */
  const lossCount = (): number => count() - before;
  return { cluster, world, gateway, client, leader, followers, setWeather, put, lossCount };
}
