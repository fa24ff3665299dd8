/** Readings of the conditions that nodes report about themselves. */

import {
  describeCondition,
  isKnownCondition,
  type ConditionOf,
  type NodeCondition,
} from '../../../../core/store/wire/node-conditions.ts';
import { nodeList } from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import { together, withVerb, type Facts, type Reading } from './reading.ts';
import { advice, omnikv, replaceNodes, type Advice } from '../../../../core/base/advice/index.ts';
import { readTcpEndpoint } from '../../../../core/base/endpoint.ts';
import { canStore, quorumSize } from '../../../../core/admin/status/cluster-overview.ts';

function reportsOf<Kind extends NodeCondition['kind']>(
  { status }: Facts,
  kind: Kind | readonly Kind[],
) {
  return status.nodes.flatMap(({ pid, status: node }) =>
    (node?.conditions ?? [])
      .filter((condition): condition is ConditionOf<Kind> =>
        [kind].flat().some((each) => each === condition.kind),
      )
      .map((condition) => ({ pid, condition, ...describeCondition(condition) })),
  );
}

/** All reports of one kind form one finding, whose details have a line for each different one. */
function reported<Kind extends NodeCondition['kind']>(
  kind: Kind | readonly Kind[],
  summarize: (pids: readonly number[], conditions: readonly ConditionOf<Kind>[]) => string,
): Reading {
  return (facts) => {
    const reports = reportsOf(facts, kind);
    const conditions = reports.map(({ condition }) => condition);
    return together(reports, (pids) => ({
      sentence: summarize(pids, conditions),
      details: [...new Set(reports.map(({ text }) => text))].map((line) => {
        const reporters = reports.filter(({ text }) => text === line).map(({ pid }) => pid);
        return `${nodeList(reporters)}: ${line}`;
      }),
      actions: [...new Set(reports.flatMap(({ remedy }) => remedy ?? []))],
    }));
  };
}

export const logsDiffer = reported('logsDiffer', () => 'the logs of some nodes have forked');
export const twoClusters = reported(['rival', 'sibling'], () => 'two clusters can accept writes');
export const notListening = reported('notListening', (pids) => {
  return `${withVerb(pids)} not listening on the network`;
});
export const replacedItself = reported('replacedItself', (pids) => {
  return `${withVerb(pids, 'has', 'have')} replaced a node with damaged data`;
});
export const installationGone = reported('installationGone', (pids) => {
  return `${withVerb(pids, 'runs', 'run')} from an installation that was removed`;
});
export const memoryFull = reported('memoryFull', (pids) => `${withVerb(pids)} out of memory`);
export const memoryLow = reported('memoryLow', (pids) => `${withVerb(pids)} low on memory`);
export const filesDeleted = reported('filesDeleted', (pids) => {
  return `data files of ${nodeList(pids)} were deleted or replaced`;
});
const damageReports = reported('filesDamaged', (pids) => {
  return `data files of ${nodeList(pids)} were cut or overwritten`;
});
export const filesDamaged: Reading = (facts) =>
  damageReports(facts).map((found) => ({ ...found, actions: wayOutOfDamage(facts, found.nodes!) }));
export const filesRewritten = reported('filesRewritten', (pids) => {
  return `${withVerb(pids, 'has', 'have')} rewritten deleted or replaced data files`;
});
export const snapshotDamaged = reported('snapshotDamaged', (pids) => {
  return `${withVerb(pids, 'has', 'have')} a damaged snapshot`;
});
export const snapshotRewritten = reported('snapshotRewritten', (pids) => {
  return `${withVerb(pids, 'has', 'have')} rewritten a damaged snapshot`;
});
export const assertionFailed = reported('assertionFailed', (pids) => {
  return `an internal check has failed in ${nodeList(pids)}`;
});
export const lockedOut = reported('lockedOut', (_, lockouts) => {
  const { size } = new Set(lockouts.map(({ caller, reason }) => `${caller} ${reason}`));
  return size === 1 ? 'a client is locked out' : `${size} clients are locked out`;
});

export const damaged: Reading = (facts) =>
  together(
    reportsOf(facts, 'damagedPeer').map(({ condition }) => condition),
    (pids) => ({
      sentence:
        pids.length === 1
          ? `node ${pids[0]} has damaged data, and waits to replace itself`
          : `${nodeList(pids)} have damaged data, and wait to replace themselves`,
    }),
  );

/** The sentences for the conditions of a later release, which this one does not know. */
export const otherWarnings: Reading = ({ status }) => {
  const warnings = status.nodes.flatMap(({ pid, status: node }) =>
    (node?.warnings ?? [])
      .filter((_, at) => !isKnownCondition(node?.conditions[at]))
      .map((text) => ({ pid, text })),
  );
  return together(warnings, (pids) => ({
    sentence: withVerb(pids, 'reports a warning', 'report warnings'),
    details: warnings.map(({ pid, text }) => `node ${pid}: ${text}`),
  }));
};

const SAVE = advice`Do not stop a damaged node before you have saved the data from memory: ${omnikv`backup saved.omnikv`}`;
const START = 'Start the restored node, and then let the other hosts join it.';

/** The advice for running nodes whose logs are damaged, which depends on what the others can do. */
function wayOutOfDamage(facts: Facts, pids: readonly number[]): readonly Advice[] {
  const { overview, leader } = facts;
  const storing = overview.nodes.filter((node) => {
    return canStore(node) && (node === leader || leader?.reaches.includes(node.pid) === true);
  });
  if (leader !== undefined && storing.includes(leader) && storing.length >= quorumSize(overview))
    return [advice`The other nodes have every write. Replace the node: ${replaceNodes(...pids)}`];
  if (overview.nodes.length - pids.length < quorumSize(overview))
    return [SAVE, ...restoreSteps(facts, 'Too few nodes are intact, so stop all of them')];
  return [
    SAVE,
    advice`If the other nodes can run and meet, replace each damaged one: ${replaceNodes(...pids)}`,
    ...restoreSteps(facts, 'Otherwise stop all nodes'),
  ];
}

/** A plain restore creates three nodes in one directory, which suits no cluster on several hosts. */
function restoreSteps({ status }: Facts, stop: string): readonly Advice[] {
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  const own = members.find(({ isRemote }) => isRemote !== true) ?? members[0];
  const isOneHost = members.every(({ isRemote }) => isRemote !== true);
  if (own?.address === undefined || (isOneHost && members.length > 1))
    return [
      advice`${stop}, with --force if that is refused, and restore the file: ${omnikv`restore saved.omnikv --force`}`,
    ];
  const hosts = members.flatMap(({ pid, address = '' }) => {
    const endpoint = readTcpEndpoint(address);
    if (pid === own.pid || typeof endpoint === 'string') return [];
    return [{ host: endpoint.host, addressFlags: ['--listen', address] }];
  });
  const restore = omnikv`restore saved.omnikv --force --nodes 1 --listen ${own.address} --keep-users`;
  return [
    advice`${stop}, with --force if that is refused, and restore the file on the host of node ${own.pid}: ${restore}`,
    'To keep the certificates of clients, add --keep-clients, and --keep-authority with the path of tls/.',
    ...(hosts.length === 0 ? [] : [START, { kind: 'joinAgain', hosts } as const]),
  ];
}
