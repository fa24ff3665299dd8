/** Readings of the conditions that nodes report about themselves. */

import {
  describeCondition,
  isKnownCondition,
  type ConditionOf,
  type NodeCondition,
} from '../../../../core/store/wire/node-conditions.ts';
import { nodeList } from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import { wayOutOfDamage } from './damaged-files.ts';
import { together, withVerb, type Facts, type Reading } from './reading.ts';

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
