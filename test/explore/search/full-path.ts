/** Turns a path of the search into steps that real servers can take one after another. */

import type { Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Step } from '../model/inputs.ts';
import { Cluster } from './cluster.ts';
import type { ServerState, ServerStates, StepId } from './server-states.ts';

/** Inserts those silent steps (see cluster.ts) that send a message which the path needs. */
export function withSilentSteps(
  states: ServerStates,
  pids: readonly Pid[],
  path: readonly StepId[],
): Step[] {
  const taken: { readonly step: StepId; readonly isSilent: boolean }[] = [];
  /** For each message, the place in `taken` of the step that first sent it. */
  const senders = new Map<StepId, number>();
  const note = (step: StepId, sent: readonly StepId[], isSilent: boolean): void => {
    for (const message of sent) if (!senders.has(message)) senders.set(message, taken.length);
    taken.push({ step, isSilent });
  };

  const noteSilent = (state: ServerState, step: StepId): void => {
    note(step, states.transition(state, step).sent, true);
  };
  let cluster = new Cluster(states, pids, noteSilent);
  let spare = new Cluster(states, pids, noteSilent);
  for (const step of path) {
    const { next, sent } = states.transition(cluster.servers[states.steps[step]!.pid - 1]!, step);
    note(step, sent, false);
    spare.follow(cluster, next, sent);
    [cluster, spare] = [spare, cluster];
  }

  const needed = new Set<number | undefined>();
  const steps: Step[] = [];
  for (const [at, { step, isSilent }] of [...taken.entries()].reverse()) {
    if (isSilent && !needed.has(at)) continue;
    needed.add(senders.get(step));
    steps.unshift(states.steps[step]!);
  }
  return steps;
}
