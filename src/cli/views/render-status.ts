/**
 * Renders the details, notes and health error of `status`.
 *
 * The exit status reflects health: 0 healthy, 3 degraded, 69 no quorum, 1 states differ.
 */

import type { Advice } from '../../core/base/advice/index.js';
import {
  candidatesOf,
  overviewOf,
  sickNodesOf,
} from '../../core/management/admin/status/cluster-overview.js';
import { lostHalfOf, type LostHalf } from '../../core/management/admin/diagnosis/lost-half.js';
import type { ClusterStatus, NodeState } from '../../core/management/admin/index.js';
import { lacksDiskSpace } from '../../core/management/admin/status/cluster-status.js';
import { describeDifference } from '../../core/management/admin/status/compare-states.js';
import {
  describeEviction,
  describeUsage,
  describeReplacement,
  quotaWarning,
  storeOf,
} from '../../core/management/admin/status/store-usage.js';
import { cutLinks, linkNames } from '../../core/management/admin/diagnosis/diagnosis.js';
import { OmnikvError } from '../../core/base/errors.js';
import type { DirectedFault } from '../../core/logic/wire/link-fault.js';
import {
  formatDiskSpace,
  nodeList,
} from '../../core/management/admin/diagnosis/describe-diagnosis.js';
import { formatDuration, shellQuote } from '../../core/base/text.js';
import { authorityNotes } from './render-authority.js';
import { counted } from '../terminal/counted.js';
import { renderTable } from '../terminal/output.js';
import {
  describeFailures,
  withFailureRemedies,
} from '../../core/management/admin/diagnosis/failures.js';
import { adviceOn } from '../../core/management/admin/diagnosis/describe-symptoms.js';
import { staleNotes } from '../../core/management/admin/status/staleness.js';
import { isStalled } from '../../core/management/admin/status/symptoms.js';
import { silentLeaders } from '../../core/management/admin/nodes/find-leader.js';
import { isFault } from '../../core/management/admin/status/link-overview.js';

const DETAIL_HEADER = ['NODE', 'PROCESS', 'UPTIME', 'RELEASE', 'BALLOT', 'DISK'] as const;

/** The per-process table of `status --detail`. */
export function detailTable(status: ClusterStatus): string[] {
  const rows = status.nodes.map(({ pid, osPid, version, status: node }) => [
    String(pid),
    String(osPid ?? '-'),
    node === undefined ? '-' : formatDuration(node.uptimeMs),
    version ?? '-',
    node?.promise ?? '-',
    node?.disk === undefined ? '-' : `${formatDiskSpace(node.disk.freeBytes)} free`,
  ]);
  return renderTable([DETAIL_HEADER, ...rows]);
}

/** Returns a line for each node that reports its event loop delay over the last minute (R8). */
export function loopDelays(status: ClusterStatus): string[] {
  return status.nodes.flatMap(({ pid, status: node }) => {
    if (node?.loopDelay === undefined) return [];
    const { p99Ms, maxMs } = node.loopDelay;
    return [`node ${pid}: event loop late by ${p99Ms} ms (p99), ${maxMs} ms at most`];
  });
}

/**
 * The size of the stored data is worth a line only if there is a quota, or if the user asks for
 * details.
 */
export function usageLines(status: ClusterStatus, isDetailed: boolean): string[] {
  const store = storeOf(status);
  if (store === undefined) return [];
  const eviction = describeEviction(store);
  if (store.quotaBytes === null && eviction.length === 0 && !isDetailed) return [];
  return [`${counted(store.keyCount, 'key')}, ${describeUsage(store)}`, ...eviction];
}

/**
 * Returns the faults that need their own line. The matrix of links that `status` draws fully
 * describes only a cut without an expiry.
 */
export function faultsBeyondMatrix(status: ClusterStatus): readonly DirectedFault[] {
  return status.faults.filter((at) => !at.fault.isCut || at.expiresAtEpochMs !== undefined);
}

function pidsThatAre(status: ClusterStatus, state: NodeState): number[] {
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  return members.filter((node) => node.state === state).map((node) => node.pid);
}

/** Returns notes about problems of individual nodes, with remedies. */
export function statusNotes(status: ClusterStatus): Advice[] {
  const notes: Advice[] = [...describeFailures(status.nodes), ...staleNotes(status)];
  const open = status.nodes.filter((node) => node.isDataOpenToAll).map(({ pid }) => pid);
  if (open.length > 0) {
    notes.push(
      `node ${open.join(', ')}: the disk keeps no permissions, so every user of this machine may ` +
        'read and change the data',
    );
  }
  for (const node of status.nodes) {
    if (node.standing !== 'member') notes.push(nonMemberNote(node));
    if (!node.hasData) notes.push(`node ${node.pid}: data/node${node.pid} is gone`);
    if (node.problem !== undefined) notes.push(`node ${node.pid}: ${node.problem}`);
    for (const warning of node.status?.warnings ?? []) notes.push(`node ${node.pid}: ${warning}`);
    if (node.isConfigChanged && node.problem === undefined) {
      notes.push(
        `node ${node.pid}: config/node${node.pid}.toml has changed since the node started; ` +
          `omnikv restart ${node.pid} applies it`,
      );
    }
  }
  const store = storeOf(status);
  const warning = store && quotaWarning(store);
  return [
    ...notes,
    ...unappliedFaultNotes(status),
    ...unappliedDiskNotes(status),
    ...authorityNotes(status, Date.now()),
    ...(warning === undefined ? [] : [warning]),
    ...(store === undefined ? [] : describeReplacement(store)),
  ];
}

/** An interrupted `disk` has not told the node, or the node's version knows no disk faults. */
function unappliedDiskNotes({ diskFaults = [], nodes }: ClusterStatus): string[] {
  return diskFaults.flatMap(({ pid }) => {
    const status = nodes.find((node) => node.pid === pid)?.status;
    if (status === undefined || status.diskFault !== undefined) return [];
    return `disk of node ${pid}: a stored fault takes effect at the next restart; omnikv heal removes it`;
  });
}

/** An interrupted `cut` or `link` has stored its faults without telling the nodes. */
function unappliedFaultNotes({ faults, nodes }: ClusterStatus): string[] {
  const unapplied = faults.filter(({ from, to, fault }) => {
    const link = nodes.find(({ pid }) => pid === from)?.status?.links[String(to)];
    return isFault(fault) && link !== undefined && !isFault(link.fault);
  });
  if (unapplied.length === 0) return [];
  const links = linkNames(unapplied).join(', ');
  return [`link ${links}: a stored fault takes effect at the next restart; omnikv heal removes it`];
}

/**
 * A node that is not a member is still joining, by invitation or through a `member` command that
 * may have been interrupted, or else it has been removed.
 */
function nonMemberNote({ pid, standing, isRemote }: ClusterStatus['nodes'][number]): string {
  const remove = `omnikv member remove ${pid}`;
  if (isRemote === true) {
    return standing === 'removed'
      ? `node ${pid} is no longer a member`
      : `node ${pid} is not a member yet; it joins while it runs, and ${remove} abandons it`;
  }
  return standing === 'removed'
    ? `node ${pid} is no longer a member; ${remove} stops it and moves its data aside`
    : `node ${pid} is not a member yet; if omnikv member was interrupted, repeat it or run ${remove}`;
}

/**
 * The error for a cluster that cannot be recovered in place, because too few nodes still have their
 * data.
 */
export function lostMajority(
  { lost, of }: { readonly lost: number; readonly of: number },
  dataDirectory: string,
  half?: LostHalf,
): OmnikvError {
  const data = shellQuote(dataDirectory);
  const restore = `omnikv restore ${lost === of ? 'BACKUP' : `--from ${data}`} --dir rescued`;
  return new OmnikvError('OMNIKV_NO_QUORUM', `the data of ${lost} of ${of} nodes is gone`, {
    suggestions: [
      `bring back ${data}, if that is only a disk that is not mounted`,
      ...(half ? [`omnikv member abandon ${half.lost.join(' ')}`] : ['omnikv stop', restore]),
    ],
  });
}

/**
 * Returns undefined if the cluster is healthy. `dataDirectory` appears in suggested commands, so it
 * must be a path that the user can use. It is undefined if this host has no node.
 */
export function healthError(
  status: ClusterStatus,
  dataDirectory: string | undefined,
): OmnikvError | undefined {
  if (status.difference !== undefined) {
    return new OmnikvError('OMNIKV_STATES_DIFFER', describeDifference(status.difference));
  }
  return status.health === 'healthy' ? undefined : whatIsMissing(status, dataDirectory);
}

/** The advice for nodes on other hosts that do not answer. */
export function checkHosts(pids: readonly number[]): string {
  return `check the network, and the ${pids.length === 1 ? 'host' : 'hosts'} of ${nodeList(pids)}`;
}

function whatIsMissing(status: ClusterStatus, dataDirectory: string | undefined): OmnikvError {
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  const unreachable = members
    .filter((node) => node.isRemote === true && node.status === undefined)
    .map((node) => node.pid);
  const down = pidsThatAre(status, 'down');
  const lost = members.filter(({ hasData }) => !hasData).map(({ pid }) => pid);
  const withData = members.filter(({ hasData }) => hasData);
  const recoverable = down.filter((pid) => !lost.includes(pid));
  const paused = pidsThatAre(status, 'paused');
  const isSure = members.every(({ state }) => state !== 'unreachable');
  const running = `${status.runningCount} of ${members.length} nodes ${isSure ? 'running' : 'reachable'}`;
  const overview = overviewOf(status);
  const cut = cutLinks(overview);
  const full = status.nodes.filter((node) => lacksDiskSpace(node.status)).map(({ pid }) => pid);
  const suggestions = [
    ...adviceOn(sickNodesOf(overview)),
    ...(paused.length > 0 ? [`omnikv resume ${paused.join(',')}`] : []),
    ...(recoverable.length > 0 ? [`omnikv recover ${recoverable.join(',')}`] : []),
    ...(lost.length > 0 ? [`omnikv member replace ${lost.join(',')}`] : []),
    ...(unreachable.length > 0 ? [checkHosts(unreachable)] : []),
    ...(cut.length > 0 ? ['omnikv heal'] : []),
    ...adviceOnFullDisks(status, full),
  ];
  const isHalfLost = 2 * lost.length >= members.length;
  if (status.health === 'noQuorum' && isHalfLost && dataDirectory !== undefined) {
    // The lost nodes cannot be recovered, and the rest have no quorum to add replacements.
    const counts = { lost: lost.length, of: members.length };
    return lostMajority(counts, dataDirectory, lostHalfOf(status));
  }
  if (status.health === 'noQuorum') {
    const isStopped = down.length === members.length;
    // A node that reaches a quorum takes over by itself, so other problems can wait.
    const comesByItself = candidatesOf(overview).length > 0 || suggestions.length === 0;
    const next = comesByItself ? ['omnikv wait --for leader'] : suggestions;
    const isKnown = isSure && silentLeaders(members, status.quorum).length === 0;
    return new OmnikvError(
      'OMNIKV_NO_QUORUM',
      `${running}; no leader ${isKnown ? 'serves' : 'found'}`,
      {
        suggestions: withFailureRemedies(withData, isStopped ? ['omnikv start'] : next),
      },
    );
  }
  if (suggestions.length === 0) {
    suggestions.push(
      members.some(({ isRemote }) => isRemote === true) ? 'omnikv why' : 'omnikv logs',
    );
  }
  const stalled = overview.nodes.filter((node) => isStalled(node.symptoms)).map(({ pid }) => pid);
  const cause = describeCauses(members, {
    full,
    stalled,
    unreachable,
    cut,
  });
  return new OmnikvError('OMNIKV_DEGRADED', `${running}; ${cause}`, {
    suggestions: withFailureRemedies(withData, suggestions),
  });
}

function adviceOnFullDisks(status: ClusterStatus, full: readonly number[]): string[] {
  if (full.length === 0) return [];
  // If the leader's disk is full and another node has space, moving the leader can unblock writes.
  const canMove = full.some((pid) => pid === status.leader) && status.nodes.some(hasFreeSpace);
  return [
    'free space on that disk, or omnikv del large values: some space is reserved for deletes',
    ...(canMove ? ['omnikv leader move'] : []),
  ];
}

function describeCauses(
  members: ClusterStatus['nodes'],
  {
    full,
    stalled,
    unreachable,
    cut,
  }: Readonly<Record<'full' | 'stalled' | 'unreachable' | 'cut', readonly (number | string)[]>>,
): string {
  const missing = members
    .filter((node) => node.state !== 'running' && node.isRemote !== true)
    .map((node) => node.pid);
  const causes = [
    ...(full.length > 0 ? [`disk nearly full: node ${full.join(', ')}`] : []),
    ...(stalled.length > 0 ? [`stalled: node ${stalled.join(', ')}`] : []),
    ...(missing.length > 0 ? [`not running: ${missing.join(', ')}`] : []),
    ...(unreachable.length > 0 ? [`unreachable: ${unreachable.join(', ')}`] : []),
    ...(cut.length > 0 ? [`cut: ${cut.join(', ')}`] : []),
  ];
  return causes.length > 0 ? causes.join('; ') : 'see the notes';
}

function hasFreeSpace({ status }: ClusterStatus['nodes'][number]): boolean {
  const disk = status?.disk;
  return disk !== undefined && disk.freeBytes >= disk.reserveBytes;
}
