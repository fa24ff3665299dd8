/** Readings of the disks, the CPUs and the quota. */

import { advice, omnikv } from '../../../../core/base/advice/index.ts';
import { formatBytes } from '../../../../core/base/text.ts';
import { formatDiskSpace, nodeList } from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import { adviceOn, describeSymptom } from './describe-symptoms.ts';
import { sickNodesOf, type NodeOverview } from '../../../../core/admin/status/cluster-overview.ts';
import { quotaProblem, quotaShareOf, storeOf } from '../../../../core/admin/status/store-usage.ts';
import { isStalled, type NodeSymptom } from '../../../../core/admin/status/symptoms.ts';
import { pidsOf, together, type Facts, type Reading } from './reading.ts';

/** The alert `OmnikvDiskAlmostFull` has the same threshold. */
const LOW_DISK_RESERVES = 4;

const FREE_SPACE = advice`free space on that disk, or delete large values, for which some space is reserved: ${omnikv`del KEY`}`;

export function symptoms(...kinds: readonly NodeSymptom['kind'][]): Reading {
  return ({ overview }) =>
    sickNodesOf(overview)
      .filter(({ kind }) => kinds.includes(kind))
      .map((sick) => ({
        nodes: [sick.pid],
        sentence: describeSymptom(sick),
        actions: [adviceOn(sick)],
      }));
}

/** So many disks have stalled that no write quorum is left. */
export const writesWait: Reading = ({ overview, leader }) => {
  if (leader === undefined) return [];
  // A node that this host cannot reach may still serve the leader.
  const running = overview.nodes.filter(({ pid, state }) => {
    return state === 'running' || (state === 'unreachable' && leader.reaches.includes(pid));
  });
  const stalled = running.filter((node) => isStalled(node.symptoms) || node.hasDamagedLog);
  if (running.length - stalled.length >= overview.quorum.writeQuorumSize) return [];
  return together(stalled, () => ({ sentence: 'writes wait, because too few disks work' }));
};

/** The leader's disk is full, or so many disks are full that no write quorum is left (D19). */
function areWritesRefused({ overview, leader }: Facts): boolean {
  const accepting = overview.nodes.filter((node) => node.isAnswering && !node.isDiskFull);
  return (
    leader !== undefined &&
    (leader.isDiskFull || accepting.length < overview.quorum.writeQuorumSize)
  );
}

export const writesRefused: Reading = (facts) => {
  const { overview, leader } = facts;
  const full = overview.nodes.filter((node) => node.isDiskFull && areWritesRefused(facts));
  const hasSpace = ({ disk }: NodeOverview) => disk && disk.freeBytes >= disk.reserveBytes;
  const canMove = leader?.isDiskFull === true && overview.nodes.some(hasSpace);
  return together(full, () => ({
    sentence: `writes are refused: ${describeDisks(full, 'nearly full')}; they resume once space is freed`,
    actions: [FREE_SPACE, ...(canMove ? [omnikv`leader move`] : [])],
  }));
};

export const diskFull: Reading = (facts) => {
  const full = facts.overview.nodes.filter((node) => node.isDiskFull && !areWritesRefused(facts));
  const accept = full.length === 1 ? 'it accepts' : 'they accept';
  return together(full, () => ({
    sentence: `${describeDisks(full, 'nearly full')}: ${accept} no new entries until there is space`,
    actions: [FREE_SPACE],
  }));
};

export const diskLow: Reading = ({ overview }) => {
  const low = overview.nodes.filter(({ isDiskFull, disk }) => {
    return !isDiskFull && disk && disk.freeBytes < LOW_DISK_RESERVES * disk.reserveBytes;
  });
  return together(low, () => ({
    sentence: describeDisks(low, 'running out of space'),
    actions: ['free space on that disk before only the reserve is left'],
  }));
};

function describeDisks(nodes: readonly NodeOverview[], state: string): string {
  const describe = ({ pid, disk }: NodeOverview): string => {
    const space =
      disk &&
      ` (${formatDiskSpace(disk.freeBytes)} free, ${formatDiskSpace(disk.reserveBytes)} reserved)`;
    return `the disk of node ${pid} is ${state}${space ?? ''}`;
  };
  return nodes.map(describe).join(', ');
}

export const diskFaultInjected: Reading = ({ status }) => {
  const nodes = pidsOf(status.nodes.filter((node) => node.status?.diskFault !== undefined));
  if (nodes.length === 0) return [];
  const sentence = `a disk fault is injected into ${nodeList(nodes)}`;
  return [{ nodes, sentence, actions: [omnikv`heal`] }];
};

export function quota(wanted: 'usedUp' | 'almostUsed'): Reading {
  return ({ status }) => {
    const store = storeOf(status);
    const problem = store && quotaProblem(store);
    if (store === undefined || problem === undefined) return [];
    return (quotaShareOf(store) >= 1 ? 'usedUp' : 'almostUsed') === wanted ? [problem] : [];
  };
}

export const replacedKeys: Reading = ({ status }) => {
  const replacement = storeOf(status)?.replacement;
  if (replacement === undefined) return [];
  const { phase, keys, sizeBytes } = replacement;
  const amount = `${keys} ${keys === 1 ? 'key' : 'keys'} (${formatBytes(sizeBytes)})`;
  if (phase === 'staging') {
    const sentence = `an undo or import --replace has staged ${amount}, and has changed nothing yet`;
    return [{ sentence }];
  }
  return [
    {
      sentence: `the cluster holds ${amount} that an undo or import has replaced`,
      actions: [advice`to save and drop them: ${omnikv`replaced --save FILE`}`],
    },
  ];
};
