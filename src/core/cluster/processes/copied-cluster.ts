/**
 * Checks whether a copy of a running cluster is safe to start.
 *
 * Each node's copy is a state that the node once had, but the nodes were copied at different times.
 * If a quorum of the copies lacks an entry that another copy has decided, it could decide a
 * different one. So the logs are compared before the first start. A copy is recognized by its run
 * files (`run/nodeN.json`, in which each running node records its process and data), which still
 * name the data directories of the original. Data that was exchanged for a copy under a running node
 * looks the same.
 */

import {
  advice,
  replaceLostData,
  restoreInPlace,
  restoreShortLog,
  type Advice,
} from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { Configuration } from '../../base/membership.ts';
import {
  compareBallots,
  compareLogs,
  FIRST_N,
  type Ballot,
} from '../../log/omnipaxos/model/ballot.ts';
import type { LogVerification } from '../../log/storage/index.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { forgetRunFile, readRunFile } from './node-process.ts';
import { membersByFiles } from '../directory/stored-membership.ts';
import { unreadableData } from '../directory/unreadable-data.ts';

type StoredState = LogVerification['state'];

/**
 * Throws `OMNIKV_INCONSISTENT_COPY`. No node may be running. A copy that passes loses its old run
 * files, so it is checked only once.
 */
export async function checkCopy(cluster: Cluster): Promise<void> {
  const copied = cluster.pids.filter((pid) => isCopied(cluster, pid));
  if (copied.length === 0) return;
  const { verifyLog } = await import('../../log/storage/index.ts');
  const { fileSystem, layout } = cluster;
  const states = new Map<number, StoredState>();
  const damaged = new Map<number, LogVerification>();
  for (const pid of cluster.pids) {
    const path = layout.nodeDataDirectory(pid);
    // A node without data is rejected separately, when it is launched (P10).
    if (fileSystem.status(`${path}/IDENTITY`) === undefined) continue;
    const log = verifyLog({ fileSystem, path });
    if (log.verdict === 'corrupt') damaged.set(pid, log);
    else states.set(pid, log.state);
  }
  // If no copy can start, the other nodes may. Each damaged one then reports its own error (D50).
  if (damaged.size > 0 && states.size > 0 && !copied.some((pid) => states.has(pid))) return;
  // A damaged copy may be the newest one, so the others cannot be proven to have every decided entry.
  const problem =
    describeDamage(damaged) ??
    findInconsistency(membersOnly(states), await readQuorumSizeOf(cluster, states));
  if (problem !== undefined)
    throw inconsistent(cluster, copied, problem, waysToRestore(cluster, states, damaged));
  for (const pid of copied) forgetRunFile(cluster, pid);
}

type States = ReadonlyMap<number, StoredState>;
type Logs = ReadonlyMap<number, LogVerification>;

/** The newest configuration in any of the logs, or undefined if the members never changed. */
function newestIn(states: States): Configuration | undefined {
  const found = [...states.values()].map(({ configuration }) => configuration);
  const changes = found.filter((configuration) => configuration !== undefined);
  return changes.sort((a, b) => b.configurationId - a.configurationId)[0];
}

function membersOnly(states: States): States {
  const members = newestIn(states)?.members;
  return new Map([...states].filter(([pid]) => members?.includes(pid) !== false));
}

async function readQuorumSizeOf(cluster: Cluster, states: States): Promise<number> {
  return (newestIn(states) ?? (await membersByFiles(cluster))).readQuorumSize;
}

/** Returns why these states cannot safely form one cluster, or undefined if they can. */
export function findInconsistency(
  states: ReadonlyMap<number, StoredState>,
  readQuorumSize: number,
): string | undefined {
  const all = [...states.values()];
  const decidedIdx = Math.max(0, ...all.map((state) => state.decidedIdx));
  for (const [pid, state] of states) {
    // A new leader adopts the longest log of the highest round in its quorum.
    const outdone = all.filter((other) => compareLogs(other, state) <= 0);
    if (state.acceptedIdx < decidedIdx && outdone.length >= readQuorumSize) {
      return `node ${pid} could lead with ${state.acceptedIdx} of ${decidedIdx} decided entries`;
    }
    const ballots = all.flatMap((other) => [other.promise, other.acceptedRound]);
    const isAhead = ballots
      .filter((ballot) => ballot.pid === pid && !mayForget(state, ballot))
      .some((ballot) => compareBallots(ballot, state.promise) > 0);
    // The node could reuse a ballot that other nodes have already seen.
    if (isAhead) return `node ${pid} has forgotten a ballot in which it led`;
  }
  return undefined;
}

/**
 * A node may safely lack the first ballot of a configuration that it has not stored, because it
 * cannot lead with that ballot again (M13).
 */
function mayForget({ promise }: StoredState, { n, configurationId }: Ballot): boolean {
  return n === FIRST_N && configurationId > Math.max(1, promise.configurationId);
}

function isCopied(cluster: Cluster, pid: number): boolean {
  if (unreadableData(cluster, pid) !== undefined) return false;
  const named = readRunFile(cluster, pid)?.dataIdentity ?? '';
  const data = cluster.fileSystem.status(cluster.layout.nodeDataDirectory(pid))?.identity;
  return named !== '' && data !== undefined && named !== data;
}

function describeDamage(damaged: Logs): string | undefined {
  const lines = [...damaged].map(([pid, { problems }]) => {
    return `the log of node ${pid} is damaged: ${problems[0]?.what}`;
  });
  return lines.length === 0 ? undefined : lines.join('; ');
}

/** A restore needs no agreement between the copies, because it creates a new cluster from the newest. */
function waysToRestore({ layout, pids }: Cluster, states: States, damaged: Logs): Advice[] {
  const intact = [...states.keys()].map((pid) => layout.nodeDataDirectory(pid));
  if (intact.length > 0) {
    const lost =
      damaged.size === 0
        ? 'the writes since it was copied'
        : `any write that only node ${[...damaged.keys()].join(', ')} had, or that is later than the copy`;
    return [
      advice`If these files are all that is left, create a new cluster from the newest intact node. It lacks ${lost}, and the old files are moved aside: ${restoreInPlace(intact, pids.length)}`,
    ];
  }
  const [longest] = [...damaged]
    .filter(([, { problems }]) => problems[0]?.isShort)
    .sort(([, a], [, b]) => compareLogs(b.state, a.state));
  return longest ? [restoreShortLog(layout.nodeDataDirectory(longest[0]), pids.length)] : [];
}

function inconsistent(
  { layout }: Cluster,
  copied: readonly number[],
  problem: string,
  ways: readonly Advice[],
): OmnikvError {
  const paths = copied.map((pid) => layout.nodeDataDirectory(pid)).join(', ');
  const lost = advice` Without the original, move the copy away, and treat that data as lost. ${replaceLostData()}`;
  return new OmnikvError(
    'OMNIKV_INCONSISTENT_COPY',
    `the data in ${paths} was copied from a running cluster, or moved after a crash, and is inconsistent: ${problem}`,
    {
      suggestions: [
        'If the original cluster still exists, stop its nodes, copy it again, then start both.',
        advice`If a copy has replaced the data of a node, put the original back.${ways.length === 0 ? lost : ''}`,
        ...ways,
      ],
    },
  );
}
