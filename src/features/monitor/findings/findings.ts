/**
 * Turns the collected status into the list of findings, which is all that `status`, `why`, `top` and
 * the dashboard know about what is wrong. This module is pure.
 */

import { renderAll, type Advice, type Audience } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { describeDiagnosis } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import { diagnose, spareNodes } from '../../../core/admin/diagnosis/diagnosis.ts';
import { nodeIn, quorumSize } from '../../../core/admin/status/cluster-overview.ts';
import { fullOverviewOf, type FullOverview } from './readings/full-overview.ts';
import type {
  ClusterHealth,
  ClusterStatus,
  NodeView,
} from '../../../core/admin/status/cluster-status.ts';
import {
  CONDITIONS,
  type Condition,
  type FindingId,
  type Impact,
  type Severity,
} from './conditions.ts';
import type { Occurrence } from './readings/reading.ts';

export interface Finding
  extends Required<Omit<Occurrence, 'isServiceDown'>>, Pick<Occurrence, 'isServiceDown'> {
  readonly id: FindingId;
  readonly severity: Severity;
  readonly impact: Impact | undefined;
}

export function findingsOf(status: ClusterStatus, overview = fullOverviewOf(status)): Finding[] {
  const diagnosis = diagnose(overview);
  const leader = diagnosis.kind === 'leads' ? nodeIn(overview, diagnosis.pid) : undefined;
  const facts = { status, overview, diagnosis, leader };
  // A retired node would only retire again, and a rescue would create a third cluster.
  const isSuperseded = leader === undefined && status.nodes.some(hasRetired);
  return (Object.keys(CONDITIONS) as FindingId[]).flatMap((id) => {
    const { severity, impact, read }: Condition = CONDITIONS[id];
    return read(facts).map(({ nodes = [], sentence, details = [], actions = [], ...rest }) => {
      const advice = isSuperseded && id !== 'nodeDied' ? [] : actions;
      return { id, severity, impact, nodes, sentence, details, actions: advice, ...rest };
    });
  });
}

export function hasRetired({ failure }: Pick<NodeView, 'failure'>): boolean {
  return failure?.code === 'OMNIKV_CLUSTER_REPLACED';
}

/** The health that `status` reports. Healthy nodes do not suffice without the services beside them. */
export function reportedHealthOf(
  { health }: ClusterStatus,
  findings: readonly Finding[],
): ClusterHealth {
  return health === 'healthy' && findings.some(({ isServiceDown }) => isServiceDown)
    ? 'degraded'
    : health;
}

export function isAllWell(findings: readonly Pick<Finding, 'severity'>[]): boolean {
  return findings.every(({ severity }) => severity === 'note');
}

/** The findings that the summary names. During an outage, it keeps to those that may explain it. */
export function summarized(findings: readonly Finding[]): readonly Finding[] {
  const isOutage = findings.some(({ impact }) => impact === 'outage');
  return findings.filter(({ severity, impact }) => {
    if (severity === 'note') return false;
    return !isOutage || severity === 'critical' || impact === 'sickness';
  });
}

/** One sentence: who leads, what is wrong, and how many more nodes may fail. */
export function summaryOf(overview: FullOverview, findings: readonly Finding[]): string {
  const diagnosis = diagnose(overview);
  const sentences = summarized(findings).map(({ sentence }) => sentence);
  if (diagnosis.kind !== 'leads') return sentences.join('; ');
  const leads = `${isAllWell(findings) ? 'all well: ' : ''}${describeDiagnosis(diagnosis)}`;
  return [leads, ...sentences, ...describeSpare(overview, findings)].join('; ');
}

function describeSpare(overview: FullOverview, findings: readonly Finding[]): string[] {
  const most = overview.nodes.length - quorumSize(overview);
  const spare = spareNodes(overview);
  // With no failed node, a low count only means that some heartbeat replies are still on their way.
  const hasFailure = findings.some(({ impact, severity }) => {
    return impact === 'absence' || (impact !== undefined && severity === 'critical');
  });
  const isSettling = spare < most && !hasFailure && overview.nodes.every((at) => at.isAnswering);
  if (most === 0 || isSettling) return [];
  if (spare === 0) return ['may not survive another node failure'];
  return [`can survive ${spare === 1 ? 'one more node failure' : `${spare} more node failures`}`];
}

export function withImpact(findings: readonly Finding[], ...impacts: Impact[]): readonly Finding[] {
  return findings.filter(({ impact }) => impact !== undefined && impacts.includes(impact));
}

export function adviceIn(findings: readonly Finding[]): readonly Advice[] {
  return findings.flatMap(({ actions }) => actions);
}

/** The error that `why` and `top` report if full (D19) or stalled disks block writes. */
export function blockedWritesError(findings: readonly Finding[]): OmnikvError | undefined {
  const blocking = withImpact(findings, 'noWrites');
  if (blocking.length === 0) return undefined;
  const message = blocking.map(({ sentence }) => sentence).join('; ');
  const suggestions = adviceIn(withImpact(findings, 'noWrites', 'sickness'));
  return new OmnikvError('OMNIKV_DEGRADED', message, { suggestions });
}

export function findingToJson(finding: Finding, audience?: Audience) {
  const { id, severity, nodes, sentence, details, actions } = finding;
  return { id, severity, nodes, sentence, details, actions: renderAll(actions, audience) };
}
