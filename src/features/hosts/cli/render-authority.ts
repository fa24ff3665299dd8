/** Describes the certificate authority and its rotation. */

import { advice, elsewhere, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { isIssuedByCluster } from '../../../core/store/wire/node-status.ts';
import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { AuthorityOverview, StepReport } from '../admin/rotate-authority.ts';
import type { ClusterStatus } from '../../../core/admin/index.ts';
import { keyHolderProblem } from '../admin/key-holders.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { noteFinding } from '../../../cli/views/render-findings.ts';

const PHASES = {
  both: 'the nodes trust both authorities, and present the old one',
  switched: 'the nodes present the new authority, and reject clients of the old one',
  finished: 'no rotation is open',
};

export function authorityLines(
  { phase, clientsBehind }: AuthorityOverview,
  nodesBehind: readonly { readonly pid: number; readonly reason: string }[],
): string[] {
  if (phase === undefined) return ['the authority was never rotated'];
  const { name, current, next } = phase;
  return [
    `${name}: ${PHASES[name]}`,
    ...(next ? [`old: ${current.name}`, `new: ${next.name}`] : [`authority: ${current.name}`]),
    ...nodesBehind.map(({ pid, reason }) => `waiting for node ${pid}: ${reason}`),
    ...(clientsBehind.length > 0 ? [`not renewed: ${clientsBehind.join(', ')}`] : []),
  ];
}

export function nextRotationStep(overview: AuthorityOverview): Advice | undefined {
  const { phase, isReady, nodesBehind, clientsBehind } = overview;
  if (phase?.next === undefined) return undefined;
  if (!isReady)
    return advice`if the node that created the new key is lost, start again: ${omnikv`authority rotate`}`;
  if (nodesBehind.length > 0) return 'next: start, repair or remove the nodes that are awaited';
  if (phase.name === 'switched')
    return advice`next: ${omnikv`authority finish`}, or if a client fails: ${omnikv`authority switch --back`}`;
  return clientsBehind.length > 0
    ? advice`waiting for ${clientsBehind.join(', ')}; a gateway or an archiver renews by itself within seconds, and any other client needs this in its directory: ${elsewhere(omnikv`authority renew`)}`
    : advice`next: ${omnikv`authority switch`}`;
}

/** The nodes whose gateways present a certificate of the cluster's authority, or may do so when they run. */
export function verifiedGateways({ nodes }: ClusterStatus): readonly number[] {
  return nodes.flatMap(({ pid, status }) => {
    if (status !== undefined && status.redis === undefined) return [];
    const report = status?.redis?.report;
    return report === undefined || isIssuedByCluster(report) ? pid : [];
  });
}

export function noteVerifiedGateways(output: Output, pids: readonly number[]): void {
  if (pids.length === 0) return;
  output.note(
    `give a node's tls/ca.pem, which now holds both authorities, to each Redis client that verifies the gateway of ${nodeList(pids)}`,
  );
}

/** What a switch would lock out. */
export function describeLockouts(
  { clientsBehind, unusedInvitationCount }: AuthorityOverview,
  hasVerifiedGateway: boolean,
): string[] {
  return [
    clientsBehind.length > 0 && `the switch locks out ${clientsBehind.join(', ')}`,
    unusedInvitationCount > 0 &&
      `the switch withdraws ${counted(unusedInvitationCount, 'unused invitation')}`,
    hasVerifiedGateway && 'the switch locks out the Redis clients that lack the new tls/ca.pem',
  ].filter((fact) => typeof fact === 'string');
}

/** What the operator should know before the step that cannot be undone. */
export function describeFinish({ clients, clientsBehind }: AuthorityOverview): string[] {
  const renewed = clients.filter((name) => !clientsBehind.includes(name));
  return [
    'the nodes present the new authority',
    renewed.length > 0 &&
      `renewed: ${renewed.join(', ')}; any other copy of their client.pem, as in a Kubernetes Secret, works only if it is renewed too`,
    clientsBehind.length > 0 && `finishing revokes ${clientsBehind.join(', ')}`,
  ].filter((fact) => typeof fact === 'string');
}

/** Prints what is left to do after a rotation, and returns the names of the revoked credentials. */
export function noteFinished(output: Output, { before, after }: StepReport): readonly string[] {
  const revoked = before?.clientsBehind ?? [];
  if (revoked.length > 0) output.warn(`revoked, because not renewed: ${revoked.join(', ')}`);
  if (before === undefined || before.formerKeyHolders.length > 0) {
    output.note(
      'a former member that is still away can no longer be told to exit, so wipe its disk',
    );
  }
  noteKeyHolders(output, after);
  output.note(
    advice`gateways and archivers stop trusting the old key by themselves; a Redis client with TLS needs the new tls/ca.pem for that, and any other client this in its directory: ${elsewhere(omnikv`authority renew`)}`,
  );
  return revoked;
}

export function authorityToJson(overview: AuthorityOverview): JsonObject {
  const { phase, startedAtMs, isReady } = overview;
  return {
    phase: phase?.name ?? null,
    authority: phase?.current.name ?? null,
    nextAuthority: phase?.next?.name ?? null,
    startedAt: startedAtMs === undefined ? null : new Date(startedAtMs).toISOString(),
    isReady,
    waitingNodes: overview.nodesBehind,
    waitingClients: overview.clientsBehind,
    formerKeyHolders: overview.formerKeyHolders,
    formerNextKeyHolders: overview.formerNextKeyHolders,
  };
}

/** Notes the former hosts that can still act as a node, if there are any. */
export function noteKeyHolders(output: Output, overview: AuthorityOverview): void {
  const { phase, formerKeyHolders, formerNextKeyHolders, isInherited } = overview;
  const rotation = phase?.next && { formerKeyHolders: formerNextKeyHolders };
  const problem = keyHolderProblem({ formerKeyHolders, isInherited, rotation });
  if (problem !== undefined) noteFinding(output, problem);
}
