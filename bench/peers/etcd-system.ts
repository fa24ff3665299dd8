/** etcd, with its default timings and with short ones. */

import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../ports.ts';
import { startProcess, stopAll, untilReady } from '../processes.ts';
import type { RunningNode, System } from '../systems/system.ts';
import { ETCD_SERVER, missingEtcd } from './etcd-load.ts';

interface Status {
  readonly header: { readonly member_id: string };
  /** The member id of the leader. It is "0" or absent if there is no leader. */
  readonly leader?: string;
  readonly raftAppliedIndex?: string;
}

export async function statusAt(url: string): Promise<Status> {
  const response = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' });
  return (await response.json()) as Status;
}

/** Returns true if the member serves a linearizable read. */
async function isHealthy(url: string): Promise<boolean> {
  const response = await fetch(`${url}/health`);
  const answer = (await response.json()) as { readonly health: string };
  return answer.health === 'true';
}

/** `cluster` lists all members as name=peerUrl, separated by commas. */
export function startEtcd(
  member: Readonly<Record<'name' | 'dataPath' | 'clientUrl' | 'peerUrl', string>>,
  cluster: string,
  more: readonly string[],
): ChildProcess {
  const args = [
    ...['--name', member.name, '--data-dir', member.dataPath, '--logger', 'zap'],
    ...['--listen-client-urls', member.clientUrl, '--log-level', 'error'],
    ...['--advertise-client-urls', member.clientUrl],
    ...['--listen-peer-urls', member.peerUrl],
    ...['--initial-advertise-peer-urls', member.peerUrl],
    ...['--initial-cluster', cluster, ...more],
  ];
  return startProcess(ETCD_SERVER, args, `${member.dataPath}.log`);
}

function etcdWith(name: string, timings: readonly string[]): System {
  return {
    name,
    durability: `a majority's fdatasync; gets linearizable${timings.map((t) => ` ${t}`).join('')}`,
    missing: () => Promise.resolve(missingEtcd()),
    start: async ({ directory, nodeCount }) => {
      const ports = await freePorts(2 * nodeCount);
      const members = Array.from({ length: nodeCount }, (_, i) => ({
        name: `etcd${i + 1}`,
        dataPath: join(directory, `etcd${i + 1}`),
        clientUrl: `http://127.0.0.1:${ports[i] ?? 0}`,
        peerUrl: `http://127.0.0.1:${ports[nodeCount + i] ?? 0}`,
      }));
      const cluster = members.map((member) => `${member.name}=${member.peerUrl}`).join(',');
      const children = members.map((member) => startEtcd(member, cluster, timings));
      const nodes = members.map((member, i): RunningNode => {
        const { name: memberName, dataPath, clientUrl } = member;
        return { name: memberName, osPid: children[i]?.pid ?? 0, dataPath, address: clientUrl };
      });
      const leaderAt = async (): Promise<number> => {
        const answers = await Promise.allSettled(members.map((m) => statusAt(m.clientUrl)));
        return answers.findIndex(
          (answer) =>
            answer.status === 'fulfilled' && answer.value.leader === answer.value.header.member_id,
        );
      };
      try {
        for (const { clientUrl } of members) await untilReady(name, () => isHealthy(clientUrl));
      } catch (error) {
        await stopAll(children);
        throw error;
      }
      // The client connects to the leader, because a follower would have to forward each call.
      const first = members[await leaderAt()] ?? members[0];
      return {
        address: first?.clientUrl ?? '',
        nodes,
        leader: async () => nodes[await leaderAt()],
        // The data is discarded, and a member without a quorum takes seconds to stop by itself.
        stop: () => stopAll(children, 'SIGKILL'),
      };
    },
  };
}

export const etcd = etcdWith('etcd', []);
export const etcdTuned = etcdWith('etcd-tuned', [
  ...['--heartbeat-interval', '10'],
  ...['--election-timeout', '100'],
]);
