/** The wording of a diagnosis, and of the parts that many sentences about a cluster share. */

import type { SnapshotStep } from '../status/cluster-overview.ts';
import type { Diagnosis } from './diagnosis.ts';

export function describeDiagnosis(diagnosis: Diagnosis): string {
  switch (diagnosis.kind) {
    case 'leads':
      return `node ${diagnosis.pid} leads${inBallot(diagnosis.n)}`;
    case 'stopped':
      return 'no node is running';
    case 'tooFewRun': {
      const { running, of, needed, paused } = diagnosis;
      const also = paused.length === 0 ? '' : `; ${nodeList(paused)} ${isOrAre(paused)} paused`;
      return `no leader: ${describeTooFew({ running, of, needed })}${also}`;
    }
    case 'tooFewReached': {
      const { unreachable } = diagnosis;
      return `no leader found: ${describeTooFew(diagnosis)}; ${nodeList(unreachable)} ${isOrAre(unreachable)} unreachable`;
    }
    case 'takingOver':
      return `node ${diagnosis.pid} is taking over${inBallot(diagnosis.n)}`;
    case 'leaderWithoutQuorum': {
      const { pid, n, candidates } = diagnosis;
      const led = `node ${pid} led${inBallot(n)} and has lost its quorum`;
      if (candidates.length > 0) return `${led}; ${describeCandidates(candidates)}`;
      return `${led}, and no other node reaches one`;
    }
    case 'noLeader': {
      const { candidates, needed, runsWhole } = diagnosis;
      if (candidates.length > 0) return `no leader; ${describeCandidates(candidates)}`;
      const nodes = runsWhole ? 'all nodes run' : 'enough nodes run';
      return `no leader: ${nodes}, but none reaches a quorum of ${needed}`;
    }
  }
}

/** Says that too few nodes run. Shared by `status`, the stop commands and request errors. */
export function describeTooFew(nodes: {
  readonly running: number;
  readonly of: number;
  readonly needed: number;
  readonly unreachable?: readonly number[];
}): string {
  const state = (nodes.unreachable?.length ?? 0) > 0 ? 'reachable' : 'running';
  return `${nodes.running} of ${nodes.of} nodes ${state}, and a leader needs ${nodes.needed}`;
}

export function describeCandidates(pids: readonly number[]): string {
  if (pids.length === 1)
    return `node ${pids[0]} is the only quorum-connected node and will take over`;
  return `${nodeList(pids)} are quorum-connected and one of them will take over`;
}

export function describeSnapshotStep(step: SnapshotStep): string {
  switch (step.kind) {
    case 'noRoom':
      return `node ${step.pid} needs a snapshot of ${formatDiskSpace(step.sizeBytes)} and is waiting for disk space`;
    case 'fetches':
      return `node ${step.pid} is fetching a snapshot and has ${Math.floor(step.learned * 100)}% of the log`;
    case 'loads':
      return `node ${step.pid} is loading a snapshot`;
  }
}

export function formatDiskSpace(bytes: number): string {
  return bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
}

/** Formats ids as "node 2", "nodes 1 and 3" or "nodes 1, 3 and 5". */
export function nodeList(pids: readonly number[]): string {
  if (pids.length === 1) return `node ${pids[0]}`;
  return `nodes ${pids.slice(0, -1).join(', ')} and ${pids.at(-1)}`;
}

function isOrAre(pids: readonly number[]): string {
  return pids.length === 1 ? 'is' : 'are';
}

export function inBallot(n: number | undefined): string {
  return n === undefined ? '' : ` in ballot ${n}`;
}
