/** What `rescue` says before and after the change. */

import { advice, omnikv, START_NEW_NODE, startNodes } from '../../../core/base/advice/index.ts';
import { formatDuration } from '../../../core/base/text.ts';
import { nodesWithHosts } from '../../../core/admin/index.ts';
import { formatTime } from '../archive/index.ts';
import type { RestoreReport } from '../snapshots/index.ts';
import type { Proposal, Rehearsal, RescueRecord, Restored, Sources } from '../rescue/index.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { joinAgain, printSteps, renderSteps, type RecoveryStep } from './recovery-steps.ts';
import { describeAbandonment } from '../../../cli/views/render-abandonment.ts';
import { noteAgeing } from './render-ageing.ts';
import { notePredecessors } from './render-predecessors.ts';

/** The sentences before the question, and the question without its choices. */
export function describeProposal(
  proposal: Proposal,
  hosts: ReadonlyMap<number, string>,
): { readonly facts: readonly string[]; readonly question: string } {
  if (proposal.kind === 'abandon') {
    const { facts, warning } = describeAbandonment(proposal.abandonment, hosts);
    const survivors = nodesWithHosts(proposal.abandonment.survivors, hosts);
    return { facts: [facts, warning], question: `Go on with ${survivors} as the same cluster?` };
  }
  const { loss, sources, nodeCount, isAuthorityNew } = proposal;
  const { copied, skipped, hasArchive } = sources;
  const name = (pids: readonly number[]): string => nodesWithHosts(pids, hosts);
  const isOneMachine = loss !== undefined && loss.silentMs === undefined && nodeCount > 1;
  const silence = loss?.silentMs === undefined ? '' : ` for ${formatDuration(loss.silentMs)}`;
  const facts = [
    loss &&
      loss.lost.length > 0 &&
      (isOneMachine
        ? `The data of ${name(loss.lost)} is gone, and the rest are no quorum. If its disk is only not mounted, mount it instead, which loses nothing.`
        : `There has been no answer from ${name(loss.lost)}${silence}, and the rest are no quorum.`),
    loss &&
      loss.refusing.length > 0 &&
      `Connections to ${name(loss.refusing)} are refused, which may mean a stopped node or a firewall instead of a lost host. If enough nodes can run and meet again, nothing is lost.`,
    loss &&
      loss.accepting.length > 0 &&
      `Connections to ${name(loss.accepting)} are accepted but not answered, which may mean a frozen or overloaded node, or a proxy. If enough nodes recover, nothing is lost.`,
    ...describeSources(sources),
    loss && !hasArchive && skipped.length === 0 && 'No archive of this cluster is known.',
    loss?.isAnyRunning === false &&
      !isOneMachine &&
      copied.length + skipped.length > 0 &&
      'No survivor runs, so no archiver can report that the others still serve. To check that, start this node first.',
    'Later writes are lost, and a write that was never acknowledged may appear.',
    'All locks are lost. A holder may go on until its TTL ends while another gets its lock, so stop the holders first.',
    loss &&
      !isOneMachine &&
      loss.survivors.length > 1 &&
      `The other survivors ${isAuthorityNew ? 'must be stopped and' : 'retire, and must be'} added again.`,
    isOneMachine &&
      hasArchive &&
      'The archive continues below the same location. Restart its archiver afterwards, unless --backup keeps that running.',
    `${isAuthorityNew ? 'Users and passwords' : 'Users, passwords and certificates'} stay valid, also those that were revoked later. Never do this after an intrusion.`,
    isAuthorityNew && 'The authority is new, so every client with a certificate must join again.',
    !isOneMachine &&
      'If the missing hosts are only cut off, they may still serve: make sure that they are off, and that nobody runs this there.',
  ].filter((fact) => typeof fact === 'string');
  const layout = nodeCount > 1 ? `of ${nodeCount} nodes in this directory` : 'on this host alone';
  return { facts, question: `Go on as a new cluster ${layout}?` };
}

function describeSources({ ends, path, copied, skipped }: Sources): readonly string[] {
  return [
    ...ends.map(({ path: source, endIdx, timeMs }) => {
      const time = timeMs === undefined ? '' : `, at ${formatTime(timeMs)}`;
      return `${source} ends at index ${endIdx}${time}${source === path ? ', and is used' : ''}.`;
    }),
    ...(ends.length === 0 ? [`The backup ${path} is used.`] : []),
    ...copied.map(
      (archive) =>
        `A named archive stands in for ${archive}. No report of the archiver reaches beyond it, but a copy must have been made after the loss.`,
    ),
    ...skipped.map(
      ({ name: source, problem, isPartial }) =>
        `The rescue leaves out ${isPartial ? 'the end of ' : ''}${source}: ${problem}.`,
    ),
  ];
}

/** Prints the notes, and returns the fields of the command's JSON result. */
export function renderRestored(output: Output, directory: string, outcome: Restored): JsonObject {
  const { record, report, restart } = outcome;
  const { clusterId, source, skipped, movedTo, predecessors, nodeCount } = record;
  output.line(`${directory} holds the new cluster ${clusterId}, with the data of ${source}`);
  for (const warning of record.warnings) output.warn(warning);
  if (report === undefined) noteEarlierRun(output, record);
  else noteChanges(output, report);
  if (record.invitations !== undefined) noteNewAuthority(output);
  if (movedTo !== undefined) output.note(`the old data is in ${movedTo}`);
  if (restart === 'withContainer') output.note('the container now restarts with the new node');
  if (restart === 'byOperator' && nodeCount > 1)
    output.note(`next: let their supervisor run the new nodes, whose ids are 1 to ${nodeCount}`);
  else if (restart === 'byOperator')
    output.note(advice`next: ${movedTo === undefined ? START_NEW_NODE : startNodes()}`);
  return { directory, clusterId, source, skipped, movedTo: movedTo ?? null, predecessors };
}

function noteEarlierRun(output: Output, { atMs, predecessors, skipped }: RescueRecord): void {
  output.note(
    `an interrupted rescue created it at ${formatTime(atMs)}, in place of cluster ${predecessors[0]}, and freed all locks`,
  );
  for (const name of skipped) output.note(`that rescue could not read ${name}`);
}

function noteChanges(output: Output, report: RestoreReport): void {
  const { state, authorityMatch } = report;
  noteAgeing(output, state, 'will be removed when the cluster starts', { hasFlag: false });
  if (state.droppedTicketCount > 0) output.note('all locks are free');
  // A cluster without an authority has no other host.
  if (authorityMatch !== undefined) notePredecessors(output, report);
  if (authorityMatch === 'other' || authorityMatch === 'unknown') {
    output.warn(
      advice`the restored data does not know the kept authority, which may be from a later rotation; invite each client again that cannot follow, after ${omnikv`access revoke NAME`}`,
    );
  } else if (authorityMatch === 'same' && state.oldAccess.grants.length > 0) {
    output.note(
      advice`gateways and archivers follow by themselves, and other clients with certificates must renew them; to see which have: ${omnikv`status`}`,
    );
  }
}

function noteNewAuthority(output: Output): void {
  output.warn('the old nodes cannot verify the new authority, so they will not stop by themselves');
  output.note(
    "save the new tls/ in place of the old copy, and give tls/ca.pem to each Redis client that verifies a node's gateway",
  );
}

/**
 * Prints the commands that give the cluster its clients and its spare nodes back, and returns them for
 * the JSON.
 */
export function renderRebuilding(
  output: Output,
  { others, invitations = [] }: Pick<RescueRecord, 'others' | 'invitations'>,
  areGone = false,
) {
  const names = invitations.map(([, name]) => name).join(', ');
  const clients: RecoveryStep[] = [
    {
      text: `These clients must join again: ${names}. Invite them once the node runs.`,
      actions: invitations.map((words) => omnikv`invite ${words}`),
    },
    {
      text: 'Each client redeems its own invitation. Restart the programs that use its client.pem afterwards.',
      actions: [{ kind: 'rejoinClients' }],
    },
  ];
  const hosts: RecoveryStep = {
    text: 'Keep the lost hosts off until they are added again, each as a new node.',
    actions: [joinAgain(others, areGone)],
  };
  const steps = renderSteps(
    [...(invitations.length > 0 ? clients : []), ...(others.length > 0 ? [hosts] : [])],
    output.audience,
  );
  printSteps(output, steps);
  return steps;
}

const AUTHORITIES: Readonly<Record<Rehearsal['authority'], string>> = {
  current: "the saved tls/ is the cluster's",
  retiring: "the saved tls/ is the cluster's, but only until the open rotation finishes",
  retired: 'the saved tls/ is from before a rotation',
  other: "the saved tls/ is not known to be the cluster's",
  new: 'the authority would be new, so every client with a certificate would have to join again',
};

/** `advertised` is the address that the rescue would use, if it was given. Returns the JSON's fields. */
export function renderRehearsal(
  output: Output,
  rehearsal: Rehearsal,
  advertised: string | undefined,
): JsonObject {
  const { sources, keyCount, lagMs, durationMs, addresses, authority } = rehearsal;
  const keys = counted(keyCount, 'key');
  output.line(`restored and verified ${keys} of ${sources.path} in ${formatDuration(durationMs)}`);
  if (lagMs !== undefined) output.line(`its data ends ${formatDuration(lagMs)} before it was read`);
  output.line(AUTHORITIES[authority]);
  for (const warning of rehearsal.warnings) output.warn(warning);
  for (const { name, problem } of sources.skipped) output.warn(`${name} is left out: ${problem}`);
  if (advertised !== undefined && addresses.length > 0 && !addresses.includes(advertised))
    output.warn(`clients would not look for ${advertised}, but only for ${addresses.join(', ')}`);
  return {
    outcome: 'rehearsed',
    source: sources.path,
    skipped: sources.skipped.map(({ name }) => name),
    keyCount,
    lagMs: lagMs ?? null,
    durationMs: Math.round(durationMs),
    authority,
  };
}
