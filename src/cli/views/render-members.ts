/** Renders the members of a cluster, and the result of a membership change. */

import { advice, elsewhere, omnikv, type Advice } from '../../core/base/advice/index.ts';
import type { ClusterStatus, MemberReport } from '../../core/admin/index.ts';
import { overviewOf } from '../../core/admin/status/cluster-overview.ts';
import { nodeList } from '../../core/admin/diagnosis/describe-diagnosis.ts';
import { nodesWithHosts } from '../../core/admin/nodes/host-names.ts';
import type { Configuration } from '../../core/base/membership.ts';
import { counted } from '../terminal/counted.ts';
import { renderTable, type Output } from '../terminal/output.ts';
import { describeNonMember } from './draw-cluster.ts';

const HEADER = ['NODE', 'STANDING', 'PROCESS', 'DECIDED'] as const;

export function memberTable(status: ClusterStatus, configuration: Configuration): string[] {
  const { outsiders } = overviewOf(status);
  const hasAddresses = status.nodes.some(({ address }) => address !== undefined);
  const rows = status.nodes.map(({ pid, state, osPid, address, status: node }) => {
    const nonMember = outsiders.find((other) => other.pid === pid);
    const standing = nonMember === undefined ? 'member' : describeNonMember(nonMember);
    const cells = [String(pid), standing, String(osPid ?? state), String(node?.decidedIdx ?? '-')];
    return hasAddresses ? [...cells, address ?? '-'] : cells;
  });
  const gone = configuration.members.filter((pid) =>
    status.nodes.every((node) => node.pid !== pid),
  );
  const { configurationId, sinceIdx, members, readQuorumSize, writeQuorumSize } = configuration;
  const needed = Math.max(readQuorumSize, writeQuorumSize);
  return [
    ...renderTable([
      hasAddresses ? [...HEADER, 'ADDRESS'] : HEADER,
      ...rows,
      ...gone.map((pid) => [String(pid), 'member', 'no file', '-']),
    ]),
    '',
    `${needed} of ${counted(members.length, 'member')} must run (configuration ${configurationId}, from entry ${sinceIdx})`,
  ];
}

export function renderMembers(
  output: Output,
  report: MemberReport,
  hosts: ReadonlyMap<number, string>,
  keyWarning?: Advice,
): void {
  const { configuration, added, removed } = report;
  const { members, configurationId, sinceIdx, readQuorumSize, writeQuorumSize } = configuration;
  if (added.length > 0) output.line(`${nodeList(added)} ${added.length === 1 ? 'is' : 'are'} in`);
  for (const { pid, movedTo } of removed) {
    const data =
      movedTo === null
        ? advice`stays until you run this on its host: ${elsewhere(omnikv`destroy`)}`
        : `is in ${movedTo}`;
    output.line(advice`${nodesWithHosts([pid], hosts)} is out; its data ${data}`);
  }
  output.line(`the members are ${members.join(', ')}`);
  const needed = Math.max(readQuorumSize, writeQuorumSize);
  const spare = members.length - needed;
  if (members.length > 1 && spare === 0) {
    output.note(`${needed} of ${members.length} must run: no node may fail`);
  } else if (members.length % 2 === 0) {
    output.note(
      `${needed} of ${members.length} must run: this tolerates no more failures than ${members.length - 1} members`,
    );
  }
  if (keyWarning !== undefined) output.note(keyWarning);
  output.success({ members, configurationId, sinceIdx, added, removed });
}
