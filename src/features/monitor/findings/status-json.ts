/** The output of `status` as one sentence and as JSON, for every front end that shows it. */

import { renderAll, type Audience } from '../../../core/base/advice/index.ts';
import type { DirectedFault } from '../../../core/store/wire/link-fault.ts';
import type { NodeDiskFault } from '../../../core/store/wire/disk-fault.ts';
import type { NodeFailure } from '../../../core/admin/nodes/managed-cluster.ts';
import { archiveOf } from '../../../core/admin/status/companion-reports.ts';
import { backupOf, undoableFlushOf } from '../../backup/admin/backup-overview.ts';
import { fullOverviewOf } from './readings/full-overview.ts';
import type { ClusterStatus, NodeView } from '../../../core/admin/status/cluster-status.ts';
import { gatewaysOf, gatewayToJson } from '../../redis/admin/gateway-overview.ts';
import { isStale } from '../../../core/admin/status/staleness.ts';
import { authorityOf } from './readings/authority.ts';
import { storeOf } from '../../../core/admin/status/store-usage.ts';
import { symptomsOf } from '../../../core/admin/status/symptoms.ts';
import { findingsOf, findingToJson, reportedHealthOf, summaryOf } from './findings.ts';

type Json = Readonly<Record<string, unknown>>;

/** The one-sentence diagnosis that `status` and `top` show. */
export function sentenceOn(status: ClusterStatus): string {
  const overview = fullOverviewOf(status);
  return summaryOf(overview, findingsOf(status, overview));
}

export function statusToJson(status: ClusterStatus, audience?: Audience): Json {
  const overview = fullOverviewOf(status);
  const findings = findingsOf(status, overview);
  return {
    summary: summaryOf(overview, findings),
    findings: findings.map((finding) => findingToJson(finding, audience)),
    clusterId: status.clusterId,
    health: reportedHealthOf(status, findings),
    isStale: isStale(status),
    leader: status.leader ?? null,
    runningCount: status.runningCount,
    members: status.configuration?.members ?? null,
    configurationId: status.configuration?.configurationId ?? null,
    faults: status.faults.map(faultToJson),
    diskFaults: (status.diskFaults ?? []).map(diskFaultToJson),
    store: storeToJson(status),
    archive: archiveOf(status) ?? null,
    backup: backupOf(status),
    undoableFlush: undoableFlushOf(status) ?? null,
    zones: overview.zones ?? null,
    authority: authorityOf(status),
    gateways: gatewaysOf(status.nodes).map(gatewayToJson),
    nodes: status.nodes.map((node) => nodeToJson(node, status, audience)),
  };
}

/** Null if no node reports the usage of the store. */
function storeToJson(status: ClusterStatus): Json | null {
  const store = storeOf(status);
  if (store === undefined) return null;
  const { level, keyCount, expiringKeyCount, ticketCount, usedBytes, quotaBytes } = store;
  const { eviction = {}, evictedKeyCount = 0 } = store;
  return {
    level,
    keyCount,
    expiringKeyCount,
    ticketCount,
    usedBytes,
    quotaBytes,
    eviction,
    evictedKeyCount,
    ...(store.replacement && { replacement: { ...store.replacement } }),
  };
}

type Links = Readonly<Record<string, { readonly state: string }>>;

/** Reports a link to a paused node as `paused`: the kernel keeps it connected, but it is silent. */
function linksOf(node: NodeView, cluster: ClusterStatus): Links {
  const paused = cluster.nodes.filter(({ state }) => state === 'paused');
  const silent = paused.map(({ pid }) => String(pid));
  const links = Object.entries(node.status?.links ?? {}).map(([pid, link]) => {
    const isSilent = link.state === 'connected' && silent.includes(pid);
    return [pid, isSilent ? { ...link, state: 'paused' } : link] as const;
  });
  return Object.fromEntries(links);
}

function lagOf({ status }: NodeView, cluster: ClusterStatus): number | null {
  if (status === undefined || isStale(cluster)) return null;
  const highestIdx = Math.max(...cluster.nodes.map((node) => node.status?.decidedIdx ?? 0));
  return highestIdx - status.decidedIdx;
}

/**
 * Every field is always present. A value that the node did not report is null, false for a flag, or
 * empty for `links`, `symptoms` and `warnings`.
 */
function nodeToJson(node: NodeView, cluster: ClusterStatus, audience: Audience | undefined): Json {
  const { status } = node;
  return {
    pid: node.pid,
    standing: node.standing,
    osPid: node.osPid ?? null,
    state: node.state,
    isRemote: node.isRemote ?? false,
    address: node.address ?? null,
    zone: node.zone ?? null,
    leaderPriority: status?.leaderPriority ?? null,
    preferredLeader: status?.preferredLeader ?? null,
    role: status?.role ?? null,
    phase: status?.phase ?? null,
    leader: status?.leader ?? null,
    isServing: status?.isServing ?? false,
    ballot: status?.ballot ?? null,
    decidedIdx: status?.decidedIdx ?? null,
    acceptedIdx: status?.acceptedIdx ?? null,
    compactedIdx: status?.compactedIdx ?? null,
    appliedIdx: status?.appliedIdx ?? null,
    lag: lagOf(node, cluster),
    withoutQuorum: status?.withoutQuorum ?? null,
    digest: status?.digest ?? null,
    uptimeMs: status?.uptimeMs ?? null,
    startedAt: node.startedAt ?? null,
    version: node.version ?? null,
    links: linksOf(node, cluster),
    election: status?.election ?? null,
    relaysThrough: status?.relaysThrough ?? null,
    ...snapshotsOf(node),
    recovered: status?.recovered ?? null,
    isConfigChanged: node.isConfigChanged,
    hasData: node.hasData,
    isDataOpenToAll: node.isDataOpenToAll,
    isDiskFull: status?.isDiskFull ?? false,
    disk: status?.disk ?? null,
    memory: status?.memory ?? null,
    loopDelay: status?.loopDelay ?? null,
    symptoms: symptomsOf(node, cluster.nodes),
    longPollCount: status?.store?.longPollCount ?? null,
    problem: node.problem ?? null,
    failure: node.failure === undefined ? null : failureToJson(node.failure, audience),
    warnings: status?.warnings ?? [],
    assertionFailureCount: status?.assertionFailureCount ?? null,
  };
}

export function failureToJson(failure: NodeFailure, audience: Audience | undefined): Json {
  return { ...failure, suggestions: renderAll(failure.suggestions, audience) };
}

function snapshotsOf({ status }: NodeView) {
  return {
    snapshotIdx: status?.snapshotIdx ?? null,
    fetched: status?.fetched ?? null,
    isLoading: status?.isLoading ?? false,
    noRoomForBytes: status?.noRoomForBytes ?? null,
  };
}

/** Every field is always present. A missing rate limit or expiry is null. */
export function faultToJson({ from, to, fault, expiresAtEpochMs }: DirectedFault): Json {
  return {
    from,
    to,
    ...fault,
    bytesPerSecond: fault.bytesPerSecond ?? null,
    expiresAtEpochMs: expiresAtEpochMs ?? null,
  };
}

export function diskFaultToJson({ pid, fault, expiresAtEpochMs }: NodeDiskFault): Json {
  return {
    pid,
    isStalled: fault.kind === 'stall',
    delayMs: fault.kind === 'delay' ? fault.delayMs : 0,
    expiresAtEpochMs: expiresAtEpochMs ?? null,
  };
}
