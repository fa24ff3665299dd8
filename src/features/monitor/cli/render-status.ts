/**
 * Renders the details, notes and health error of `status`.
 *
 * The exit status reflects health: 0 healthy, 3 degraded, 69 no quorum, 1 states differ.
 */

import { omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { formatDuration, shellQuote } from '../../../core/base/text.ts';
import type { DirectedFault } from '../../../core/store/wire/link-fault.ts';
import { formatDiskSpace } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import { lostHalfOf, type LostHalf } from '../why/lost-half.ts';
import { adviceIn, withImpact, type Finding } from '../findings/findings.ts';
import type { ClusterStatus } from '../../../core/admin/index.ts';
import { silentLeaders } from '../../../core/admin/nodes/find-leader.ts';
import { describeDifference } from '../../../core/admin/status/compare-states.ts';
import {
  describeEviction,
  describeUsage,
  storeOf,
} from '../../../core/admin/status/store-usage.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import { renderTable } from '../../../cli/terminal/output.ts';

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

/**
 * Returns the findings about which there is more to say than the summary does. If the cluster is
 * not healthy, the error has the actions that restore its quorum, or else its services.
 */
export function statusNotes({ health }: ClusterStatus, findings: readonly Finding[]): Finding[] {
  return findings
    .map((finding) => {
      const isInError =
        health === 'healthy' ? finding.isServiceDown === true : finding.impact !== undefined;
      return isInError ? { ...finding, actions: [] } : finding;
    })
    .filter(({ severity, details, actions }) => {
      return severity === 'note' || details.length + actions.length > 0;
    });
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
  const rescue = omnikv`rescue ${lost === of ? ['BACKUP'] : []}`;
  return new OmnikvError('OMNIKV_NO_QUORUM', `the data of ${lost} of ${of} nodes is gone`, {
    suggestions: [
      `bring back ${shellQuote(dataDirectory)}, if that is only a disk that is not mounted`,
      half ? omnikv`member abandon ${half.lost}` : rescue,
    ],
  });
}

/**
 * Returns undefined if the cluster is healthy. `dataDirectory` appears in suggested commands, so it
 * must be a path that the user can use. It is undefined if this host has no node.
 */
export function healthError(
  status: ClusterStatus,
  findings: readonly Finding[],
  dataDirectory: string | undefined,
): OmnikvError | undefined {
  if (status.difference !== undefined) {
    return new OmnikvError('OMNIKV_STATES_DIFFER', describeDifference(status.difference));
  }
  if (status.health === 'healthy') {
    const down = findings.filter(({ isServiceDown }) => isServiceDown);
    if (down.length === 0) return undefined;
    const message = down.map(({ sentence }) => sentence).join('; ');
    const steps = adviceIn(down);
    return new OmnikvError('OMNIKV_DEGRADED', message, {
      suggestions: steps.length > 0 ? steps : [omnikv`why`],
    });
  }
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  const isSure = members.every(({ state }) => state !== 'unreachable');
  const running = `${status.runningCount} of ${members.length} nodes ${isSure ? 'running' : 'reachable'}`;
  const causes = withImpact(findings, 'noWrites', 'absence', 'sickness');
  const suggestions = nextSteps(findings, causes);
  if (status.health === 'degraded') {
    const sentences = causes.filter(({ severity }) => severity !== 'note').map((at) => at.sentence);
    return new OmnikvError('OMNIKV_DEGRADED', [running, ...sentences].join('; '), { suggestions });
  }
  const lost = members.filter(({ hasData }) => !hasData).length;
  if (2 * lost >= members.length && dataDirectory !== undefined) {
    // The lost nodes cannot be recovered, and the rest have no quorum to add replacements.
    return lostMajority({ lost, of: members.length }, dataDirectory, lostHalfOf(status));
  }
  const isKnown = isSure && silentLeaders(members, status.quorum).length === 0;
  const message = `${running}; no leader ${isKnown ? 'serves' : 'found'}`;
  return new OmnikvError('OMNIKV_NO_QUORUM', message, { suggestions });
}

function nextSteps(findings: readonly Finding[], causes: readonly Finding[]): readonly Advice[] {
  const [outage] = withImpact(findings, 'outage');
  // A start or an election ends the outage, so only deaths and damaged files cannot wait.
  const isSimple = outage !== undefined && outage.id !== 'noQuorum';
  const cannotWait = ({ id }: Finding): boolean => id === 'nodeDied' || id === 'filesDamaged';
  const urgent = isSimple ? causes.filter(cannotWait) : causes;
  const steps = [...adviceIn(urgent), ...(outage?.actions ?? [])];
  return steps.length > 0 ? steps : [omnikv`why`];
}

/** The round trips that each node has measured to its peers. Empty if no node reports one. */
export function roundTripTable({ nodes }: ClusterStatus): string[] {
  const rows = nodes.map(({ pid, status }) => {
    const times = nodes.map((peer) => status?.links[String(peer.pid)]?.roundTripMs);
    return [`from ${pid}`, ...times.map((ms) => (typeof ms === 'number' ? `${ms} ms` : '-'))];
  });
  if (rows.every((row) => row.slice(1).every((cell) => cell === '-'))) return [];
  return ['', ...renderTable([['ROUND TRIP', ...nodes.map(({ pid }) => `to ${pid}`)], ...rows])];
}
