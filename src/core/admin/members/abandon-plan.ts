/** Decides from the nodes' answers whether members can be abandoned (M22). This module is pure. */

import { advice, omnikv, type Advice } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { meetsEveryQuorum, type Configuration } from '../../base/membership.ts';
import { nodeList } from '../diagnosis/describe-diagnosis.ts';
import { newestConfiguration, quorumSizeOf } from '../nodes/current-members.ts';
import type { NodeAnswer } from '../nodes/managed-cluster.ts';
import { servingLeader } from '../nodes/node-contact.ts';

export interface Abandonment {
  readonly configuration: Configuration;
  /** The named nodes that are members of `configuration`. */
  readonly lost: readonly number[];
  /** The zone that all lost nodes had, if the survivors know it. */
  readonly zone: string | undefined;
  /** All other members. */
  readonly survivors: readonly number[];
  /** Whether all survivors have already narrowed the configuration. */
  readonly isUnderWay: boolean;
}

export type AbandonPlan =
  | ({ readonly kind: 'possible' } & Abandonment)
  /** No named node is a member any more. */
  | { readonly kind: 'gone'; readonly configuration: Configuration; readonly isServing: boolean }
  /** `isPassing` says that the obstacle may go away within moments. */
  | { readonly kind: 'rejected'; readonly error: OmnikvError; readonly isPassing?: boolean };

export function planAbandonment(
  answers: readonly NodeAnswer[],
  named: readonly number[],
): AbandonPlan {
  const configuration = newestConfiguration(answers);
  if (configuration === undefined) {
    const message = 'no member answers, and every survivor must run';
    return { ...rejected(message, [omnikv`status`]), isPassing: mayBeSlow(answers) };
  }
  const { members, lastPid, configurationId } = configuration;
  const strangers = named.filter((pid) => pid > lastPid || pid < 1);
  if (strangers.length > 0) {
    const message = `${nodeList(strangers)} never belonged to the members, which are ${members.join(', ')}`;
    return { kind: 'rejected', error: new OmnikvError('OMNIKV_UNKNOWN_NODE', message) };
  }
  const lost = members.filter((pid) => named.includes(pid));
  const survivors = members.filter((pid) => !named.includes(pid));
  if (lost.length === 0) {
    const ledId = servingLeader(answers)?.status?.configuration?.configurationId;
    return { kind: 'gone', configuration, isServing: ledId === configurationId };
  }
  const isUnderWay = survivors.every((pid) => {
    const { status } = answers.find((answer) => answer.pid === pid) ?? {};
    const isCurrent = status?.configuration?.configurationId === configurationId;
    return isCurrent && status.survivors?.join() === survivors.join();
  });
  const links = answers.flatMap(({ status }) => Object.entries(status?.links ?? {}));
  const zones = lost.map((pid) => {
    return links.find(([to, link]) => Number(to) === pid && link.zone !== undefined)?.[1].zone;
  });
  const zone = new Set(zones).size === 1 ? zones[0] : undefined;
  const abandonment = { configuration, lost, zone, survivors, isUnderWay };
  return (
    rejectionByCount(answers, abandonment) ??
    rejectionByState(answers, abandonment) ?? { kind: 'possible', ...abandonment }
  );
}

function rejectionByCount(
  answers: readonly NodeAnswer[],
  { configuration, lost, survivors }: Abandonment,
): AbandonPlan | undefined {
  const remove = omnikv`member remove ${lost.join(',')}`;
  if (survivors.length === 0) return rejected('no member would be left', [omnikv`member list`]);
  const leader = servingLeader(answers);
  if (leader !== undefined) {
    return rejected(`node ${leader.pid} leads with a quorum, so members can be removed as usual`, [
      remove,
    ]);
  }
  const share = `${survivors.length} of ${configuration.members.length} members`;
  if (survivors.length >= quorumSizeOf(configuration)) {
    return rejected(`${share} would be left, and they can elect a leader once they all run`, [
      omnikv`why`,
      remove,
    ]);
  }
  if (meetsEveryQuorum(survivors.length, configuration)) return undefined;
  return rejected(`only ${share} would be left, and they may lack acknowledged writes`, [
    advice`If the others are lost for good, go on with what is left: ${omnikv`rescue`}`,
  ]);
}

function rejectionByState(
  answers: readonly NodeAnswer[],
  { configuration, lost, survivors, isUnderWay }: Abandonment,
): AbandonPlan | undefined {
  const answerOf = (pid: number) => answers.find((answer) => answer.pid === pid);
  const silent = survivors.filter((pid) => answerOf(pid)?.status === undefined);
  if (silent.length > 0) {
    const message = `there is no answer from ${nodeList(silent)}, and every survivor must run, because it may be the only one with the last write`;
    const isPassing = mayBeSlow(answers.filter(({ pid }) => silent.includes(pid)));
    return { ...rejected(message, [omnikv`status`]), isPassing };
  }
  // A named node that returns cannot disturb survivors that have all narrowed, so they go on.
  if (isUnderWay) return undefined;
  const alive = lost.find((pid) => {
    return ['running', 'starting', 'paused'].includes(answerOf(pid)?.process.kind ?? 'unreachable');
  });
  if (alive !== undefined) {
    return rejected(`node ${alive} is not lost: it is ${answerOf(alive)!.process.kind}`, [
      omnikv`why`,
    ]);
  }
  const behind = survivors.filter((pid) => {
    return answerOf(pid)!.status!.configuration?.configurationId !== configuration.configurationId;
  });
  if (behind.length === 0) return undefined;
  const message = `the last change of the members has not reached ${nodeList(behind)}`;
  return { ...rejected(message, [omnikv`why`]), isPassing: true };
}

/** A busy node, or one on a distant host, can miss a single poll. */
function mayBeSlow(silent: readonly NodeAnswer[]): boolean {
  return silent.some(({ process }) => process.kind !== 'down');
}

function rejected(message: string, suggestions: readonly Advice[]) {
  const error = new OmnikvError('OMNIKV_NOT_ABANDONED', message, { suggestions });
  return { kind: 'rejected', error } as const;
}
