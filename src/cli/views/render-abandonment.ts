/** What `member abandon` says before and after the change. */

import { advice, omnikv } from '../../core/base/advice/index.ts';
import { nodeList } from '../../core/admin/diagnosis/describe-diagnosis.ts';
import type { Abandonment, MemberReport } from '../../core/admin/index.ts';
import { nodesWithHosts } from '../../core/admin/nodes/host-names.ts';
import type { Output } from '../terminal/output.ts';
import { renderMembers } from './render-members.ts';

export function describeAbandonment(
  { lost, zone, survivors }: Abandonment,
  hosts: ReadonlyMap<number, string>,
): {
  readonly facts: string;
  readonly warning: string;
} {
  const [does, stays] = lost.length === 1 ? ['does', 'stays'] : ['do', 'stay'];
  const place = zone === undefined ? '' : ` in zone ${zone}`;
  const has = survivors.length === 1 ? 'has' : 'together have';
  return {
    facts: `${capitalized(nodesWithHosts(lost, hosts))}${place} ${does} not answer. ${capitalized(nodesWithHosts(survivors, hosts))} ${has} every acknowledged write.`,
    warning: `Make sure that ${nodesWithHosts(lost, hosts)} ${stays} off, and that nobody runs this command there.`,
  };
}

interface Outcome {
  readonly named: readonly number[];
  /** Whether the nodes had already left when the command began. */
  readonly isRepeated: boolean;
  readonly hasNetwork: boolean;
  readonly hosts: ReadonlyMap<number, string>;
}

export function renderAbandoned(output: Output, report: MemberReport, outcome: Outcome): void {
  const { named, isRepeated, hasNetwork } = outcome;
  if (isRepeated) {
    output.note(`${nodeList(named)} had already left, so the members were not changed`);
  } else {
    const grow = hasNetwork ? omnikv`invite node` : omnikv`member add --count ${named.length}`;
    const isAlone = report.configuration.members.length === 1;
    output.note(
      advice`${isAlone ? 'one node has the only copy, so the cluster tolerates no failure; ' : ''}to grow again: ${grow}`,
      { isCommand: true },
    );
  }
  renderMembers(output, report, outcome.hosts);
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
