/**
 * The decisions by which nodes that share a list form exactly one cluster (M14). They are pure.
 *
 * A node without data asks every other node of the list. It joins if one of them invites it. It
 * founds a cluster only if it is the first of the list and all others answer that they are empty. A
 * silent node may hold data, so a first node that has lost its disk never founds a second cluster.
 *
 * The founder takes no writes until all others have entered, which they do in one change. Until
 * then the others could still answer that they are empty, and no copy of a write would exist.
 */

import type { Answer, Question } from './messages.ts';

/** The id that the founder has, and no later node. */
export const FOUNDER = 1;

export type Step =
  | { readonly kind: 'found' }
  | { readonly kind: 'join'; readonly invitation: string }
  | { readonly kind: 'wait'; readonly reason: string };

export interface NodeWithoutData extends Question {
  /**
   * The path of damaged data that the directory has set aside. It may be all that remains of a
   * cluster, so the node can join one, but never helps to found one (M23).
   */
  readonly damagedCopy?: string | undefined;
}

/** The next step of a node without data. `answers` holds one round of answers, by address. */
export function nextStep(
  { address, members, damagedCopy }: NodeWithoutData,
  answers: ReadonlyMap<string, Answer>,
): Step {
  const others = members.filter((member) => member !== address);
  const invited = others
    .map((other) => answers.get(other))
    .find((each) => each?.kind === 'invited');
  if (invited !== undefined) return { kind: 'join', invitation: invited.text };
  const reasons = others.flatMap((other) => {
    const answer = answers.get(other);
    return answer?.kind === 'empty' ? [] : [`${other}: ${answer?.text ?? 'not asked yet'}`];
  });
  if (reasons.length > 0) return { kind: 'wait', reason: reasons.join('; ') };
  if (damagedCopy !== undefined) {
    return { kind: 'wait', reason: `all nodes are empty, but ${keepsCopy(damagedCopy)}` };
  }
  if (members[0] === address) return { kind: 'found' };
  return { kind: 'wait', reason: `all nodes are empty, and ${members[0]} founds the cluster` };
}

/** The answer of a node without data. `isInstalling` is true while it founds or joins a cluster. */
export function answerWithoutData(
  own: NodeWithoutData & { readonly isInstalling: boolean },
  question: Question,
): Answer {
  if (own.isInstalling) return wait('it is founding or joining a cluster');
  if (own.damagedCopy !== undefined) return wait(keepsCopy(own.damagedCopy));
  // With two different lists, two nodes could each be the first.
  if (own.members.join() !== question.members.join()) {
    return wait(`its --members is different: ${own.members.join(',')}`);
  }
  if (own.address === question.address) return wait(`it also calls itself ${own.address}`);
  return { kind: 'empty', text: '' };
}

function keepsCopy(path: string): string {
  return `${path} holds the damaged data of a cluster; move it elsewhere to found a new one`;
}

export interface NodeView {
  readonly isMember: boolean;
  /** The member that has the asking node's address, if there is one. */
  readonly namesake: { readonly pid: number; readonly isReachable: boolean } | undefined;
}

/** The answer of a node that has data, or else the member that its invitation must replace. */
export function answerWithData({
  isMember,
  namesake,
}: NodeView): Answer | { readonly kind: 'invite'; readonly replaces: number | undefined } {
  if (!isMember) return wait('it has joined a cluster, but is not a member of it');
  if (namesake?.isReachable === true) {
    return wait(`node ${namesake.pid} has the same address, and is still running`);
  }
  return { kind: 'invite', replaces: namesake?.pid };
}

export function wait(reason: string): Answer {
  return { kind: 'wait', text: reason };
}
