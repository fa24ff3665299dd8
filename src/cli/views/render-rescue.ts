/** What `rescue` says before and after the change. */

import { advice, omnikv, START_NEW_NODE, startNodes } from '../../core/base/advice/index.js';
import { formatDuration } from '../../core/base/text.js';
import { nodesWithHosts } from '../../core/management/admin/index.js';
import { formatTime } from '../../core/tools/archive/index.js';
import type { Proposal, Restored } from '../../core/tools/rescue/index.js';
import type { JsonObject, Output } from '../terminal/output.js';
import { joinAgain } from './lost-hosts.js';
import { printSteps, renderSteps } from './recovery-steps.js';
import { describeAbandonment } from './render-abandonment.js';
import { noteAgeing } from './render-ageing.js';
import { notePredecessors } from './render-predecessors.js';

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
  const { loss, sources } = proposal;
  const { ends, path, copied, skipped, hasArchive } = sources;
  const lost = loss && loss.lost.length > 0 && nodesWithHosts(loss.lost, hosts);
  const silence = loss?.silentMs === undefined ? '' : ` for ${formatDuration(loss.silentMs)}`;
  const facts = [
    lost && `There has been no answer from ${lost}${silence}, and the rest are no quorum.`,
    ...ends.map(({ path: source, endIdx, timeMs }) => {
      const time = timeMs === undefined ? '' : `, at ${formatTime(timeMs)}`;
      return `${source} ends at index ${endIdx}${time}${source === path ? ', and is used' : ''}.`;
    }),
    ends.length === 0 && `The backup ${path} is used.`,
    copied !== undefined && `The named archive is taken to be a current copy of ${copied}.`,
    ...skipped.map(({ name, problem }) => `The rescue leaves out ${name}: ${problem}.`),
    loss && !hasArchive && skipped.length === 0 && 'No archive of this cluster is known.',
    'Later writes are lost, and a write that was never acknowledged may appear.',
    loss && loss.survivors.length > 1 && 'The other survivors retire, and must be added again.',
    'Users, passwords and certificates stay valid, also those that were revoked later. Never do this after an intrusion.',
    'If the missing hosts are only cut off, they may still serve: make sure that they are off, and that nobody runs this there.',
  ].filter((fact) => typeof fact === 'string');
  return { facts, question: 'Go on as a new cluster on this host alone?' };
}

/** Prints the notes, and returns the fields of the command's JSON result. */
export function renderRestored(output: Output, outcome: Restored): JsonObject {
  const { report, sources, warnings, restart } = outcome;
  const { clusterId, directory, movedTo, state } = report;
  output.line(`${directory} holds the new cluster ${clusterId}, with the data of ${sources.path}`);
  for (const warning of warnings) output.warn(warning);
  noteAgeing(output, state, 'will be removed when the cluster starts', { hasFlag: false });
  if (state.droppedTicketCount > 0) output.note('all locks are free');
  notePredecessors(output, report);
  if (report.authorityMatch === 'other' || report.authorityMatch === 'unknown') {
    const doubt = report.authorityMatch === 'other' ? 'is not' : 'may not be';
    output.warn(`the kept authority ${doubt} the one that the old cluster used last`);
  }
  if (report.grants.length > 0) {
    output.note(
      advice`gateways and archivers follow by themselves, which ${omnikv`status`} shows; other clients with certificates must renew them`,
    );
  }
  if (movedTo !== undefined) output.note(`the old data is in ${movedTo}`);
  if (sources.copied !== undefined)
    output.note('you can now delete the copy of the archive that you named');
  if (restart === 'withContainer') output.note('the container now restarts with the new node');
  if (restart === 'byOperator')
    output.note(advice`next: ${movedTo === undefined ? START_NEW_NODE : startNodes()}`);
  return {
    directory,
    clusterId,
    source: sources.path,
    skipped: sources.skipped.map(({ name }) => name),
    movedTo: movedTo ?? null,
    predecessors: report.predecessors.map((each) => each.clusterId),
  };
}

/** Prints the commands that give the cluster its spare nodes back, and returns them for the JSON. */
export function renderRebuilding(output: Output, addresses: readonly string[], areGone = false) {
  const text = 'Keep the lost hosts off until they are added again, each as a new node.';
  const steps = renderSteps(
    addresses.length === 0 ? [] : [{ text, actions: [joinAgain(addresses, areGone)] }],
    output.audience,
  );
  printSteps(output, steps);
  return steps;
}
