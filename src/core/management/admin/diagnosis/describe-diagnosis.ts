/** Turns a diagnosis and its remarks into one sentence about the state of the cluster. */

import { OmnikvError } from '../../../base/errors.js';
import type { SnapshotStep } from '../status/cluster-overview.js';
import { describeDifference } from '../status/compare-states.js';
import { adviceOn, describeSymptom } from './describe-symptoms.js';
import type { Diagnosis, FullDisk, Remark } from './diagnosis.js';

const WRITES_WAIT = 'writes wait, because too few disks work';

export function describeDiagnosis(diagnosis: Diagnosis): string {
  const { sickNodes = [] } = diagnosis;
  return [describeLeadership(diagnosis), ...sickNodes.map(describeSymptom)].join('; ');
}

function describeLeadership(diagnosis: Diagnosis): string {
  switch (diagnosis.kind) {
    case 'leads': {
      const { pid, n, remarks, spare } = diagnosis;
      const leads = `node ${pid} leads${inBallot(n)}`;
      if (remarks.length > 0) {
        return [leads, ...remarks.map(describeRemark), ...describeSpare(spare)].join('; ');
      }
      if (spare === 0) return `${leads}; cannot survive any node failure`;
      return [`all well: ${leads}`, ...describeSpare(spare)].join('; ');
    }
    case 'stopped':
      return 'no node is running; omnikv start starts them';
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
      return `${led}, and no other node reaches one; omnikv why says what would help`;
    }
    case 'noLeader': {
      const { candidates, needed, runsWhole } = diagnosis;
      if (candidates.length > 0) return `no leader; ${describeCandidates(candidates)}`;
      const nodes = runsWhole ? 'all nodes run' : 'enough nodes run';
      return `no leader: ${nodes}, but none reaches a quorum of ${needed}; omnikv why says what would help`;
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

function describeSpare(spare: number | undefined): string[] {
  if (spare === undefined) return [];
  if (spare === 0) return ['may not survive another node failure'];
  const count = spare === 1 ? 'one more node failure' : `${spare} more node failures`;
  return [`can survive ${count}`];
}

export function describeCandidates(pids: readonly number[]): string {
  if (pids.length === 1)
    return `node ${pids[0]} is the only quorum-connected node and will take over`;
  return `${nodeList(pids)} are quorum-connected and one of them will take over`;
}

export function describeRemark(remark: Remark): string {
  switch (remark.kind) {
    case 'statesDiffer':
      return describeDifference(remark);
    case 'writesRefused':
      return `writes are refused: ${remark.disks.map(describeDisk).join(', ')}; they resume once space is freed`;
    case 'fullDisks': {
      const takes = remark.disks.length === 1 ? 'it accepts' : 'they accept';
      return `${remark.disks.map(describeDisk).join(', ')}: ${takes} no new entries until there is space`;
    }
    case 'sick':
      return describeSymptom(remark.node);
    case 'writesWait':
      return WRITES_WAIT;
    case 'oldLeader':
      return `node ${remark.pid} still believes that it leads${inBallot(remark.n)} and can decide nothing`;
    case 'cutOff':
      return `${nodeList(remark.pids)} ${isOrAre(remark.pids)} cut off from all others`;
    case 'relayed':
      return `node ${remark.pid} does not hear the leader and serves its clients through node ${remark.through}`;
    case 'unheard':
      return `${nodeList(remark.pids)} ${remark.pids.length === 1 ? 'does' : 'do'} not hear the leader`;
    case 'absent': {
      const state =
        remark.state === 'stale' ? 'not the process that its run file names' : remark.state;
      return `${nodeList(remark.pids)} ${isOrAre(remark.pids)} ${state}`;
    }
    case 'silent':
      return `${nodeList(remark.pids)} ${remark.pids.length === 1 ? 'does' : 'do'} not answer`;
    case 'behind':
      return `node ${remark.pid} lacks ${remark.lag} decided entries`;
    case 'archive':
    case 'gateway':
    case 'zone':
      return remark.warning;
    case 'warnings':
      return `${nodeList(remark.pids)} ${remark.pids.length === 1 ? 'reports a warning' : 'report warnings'}`;
    case 'noRoom':
    case 'fetches':
    case 'loads':
      return describeSnapshotStep(remark);
    case 'harmlessCuts': {
      const { links } = remark;
      const subject = links.length === 1 ? `link ${links[0]} is` : `links ${links.join(', ')} are`;
      return `${subject} cut, and every running node hears the leader`;
    }
    case 'faultyLinks': {
      const { links } = remark;
      const isOne = links.length === 1;
      const subject = isOne ? `link ${links[0]} is` : `links ${links.join(', ')} are`;
      return `${subject} slow or lossy (omnikv heal repairs ${isOne ? 'it' : 'them'})`;
    }
  }
}

function describeSnapshotStep(step: SnapshotStep): string {
  switch (step.kind) {
    case 'noRoom':
      return `node ${step.pid} needs a snapshot of ${formatDiskSpace(step.sizeBytes)} and is waiting for disk space`;
    case 'fetches':
      return `node ${step.pid} is fetching a snapshot and has ${Math.floor(step.learned * 100)}% of the log`;
    case 'loads':
      return `node ${step.pid} is loading a snapshot`;
  }
}

/**
 * The error that diagnostic commands report if full (D19) or stalled disks block writes; otherwise
 * undefined.
 */
export function refusedWrites(remarks: readonly Remark[]): OmnikvError | undefined {
  if (remarks.some((remark) => remark.kind === 'writesWait')) {
    const sick = remarks.flatMap((remark) => (remark.kind === 'sick' ? [remark.node] : []));
    return new OmnikvError('OMNIKV_DEGRADED', WRITES_WAIT, { suggestions: adviceOn(sick) });
  }
  const refused = remarks.find((remark) => remark.kind === 'writesRefused');
  if (refused === undefined) return undefined;
  const pids = refused.disks.map(({ pid }) => pid);
  return new OmnikvError(
    'OMNIKV_DEGRADED',
    `writes are refused; disk nearly full: node ${pids.join(', ')}`,
    {
      suggestions: [
        'free space on that disk, or omnikv del large values: some space is reserved for deletes',
      ],
    },
  );
}

function describeDisk({ pid, space }: FullDisk): string {
  const disk = `the disk of node ${pid} is nearly full`;
  if (space === undefined) return disk;
  const { freeBytes, reserveBytes } = space;
  return `${disk} (${formatDiskSpace(freeBytes)} free, ${formatDiskSpace(reserveBytes)} reserved)`;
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
