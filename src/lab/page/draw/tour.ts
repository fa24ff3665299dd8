/**
 * The four steps of the `omnikv demo` tour.
 *
 * A step is done when the cluster reaches the step's goal, so a user who types the command in a
 * terminal does not have to press the button too.
 */

import { leaderShown } from './node-view.ts';
import type { ClusterOverview, DashboardUpdate } from '../state/api-types.ts';

export interface TourStep {
  readonly title: string;
  /** The instruction, or the result once the step is done. */
  readonly text: string;
  readonly isDone: boolean;
  readonly label: string;
  /** The arguments of the commands that the button runs, in order. */
  readonly commands: readonly (readonly string[])[];
}

export const STEP_COUNT = 4;

/**
 * `number` counts from 1. `before` is the cluster's state when the step began, and `update` holds
 * its state at the latest poll.
 */
export function tourStep(
  number: number,
  before: ClusterOverview,
  update: DashboardUpdate,
): TourStep {
  return [crash, cut, loseQuorum, heal][number - 1]!(before, update);
}

function crash(before: ClusterOverview, { picture: overview, health }: DashboardUpdate): TourStep {
  const old = leaderShown(before) ?? 1;
  const isDone = health === 'serving' && overview.leader !== old;
  return {
    title: 'Crash the leader',
    text: isDone
      ? `Node ${overview.leader} leads now. No acknowledged write was lost, and writes continue.`
      : `Five nodes store the same data. All writes go through the leader, node ${old}. Crash it, and watch the others elect a new one.`,
    isDone,
    label: `Crash node ${old}`,
    commands: [['crash', String(old)]],
  };
}

function cut(
  before: ClusterOverview,
  { picture: overview, writers, health }: DashboardUpdate,
): TourStep {
  const leader = leaderShown(before) ?? 1;
  const followers = before.nodes.filter(({ pid, state }) => pid !== leader && state === 'running');
  const written = followers.find(({ pid }) => writers.some(({ node }) => node === pid));
  const far = (written ?? followers[0])?.pid ?? leader;
  const link = `${Math.min(leader, far)}-${Math.max(leader, far)}`;
  const isCut = overview.links.some(({ fault }) => fault?.isCut === true);
  const isDone = isCut && health === 'serving';
  return {
    title: 'Cut a link',
    text: isDone
      ? `Node ${far} cannot reach the leader. Another node relays its writes, so no election was needed.`
      : `Cut the link between the leader and node ${far}. You can also drag the mouse across it.`,
    isDone,
    label: `Cut ${link}`,
    commands: [['cut', link]],
  };
}

function loseQuorum(
  before: ClusterOverview,
  { picture: overview, health }: DashboardUpdate,
): TourStep {
  const old = leaderShown(before);
  const isDone = health === 'serving' && overview.leader !== old;
  return {
    title: 'Cut the leader off',
    text: isDone
      ? `Node ${overview.leader} is the only one that still reaches a majority, so it leads. One such node is enough.`
      : 'Restart the crashed node, then cut most links, so that only one follower still reaches a majority. Watch it take over.',
    isDone,
    label: 'Lose the quorum',
    commands: [['heal'], ['recover'], ['scenario', 'quorum-loss']],
  };
}

function heal(_before: ClusterOverview, { picture: overview, health }: DashboardUpdate): TourStep {
  const isWhole =
    overview.nodes.every(({ state }) => state === 'running') &&
    overview.links.every(({ fault }) => fault === undefined);
  const isDone = isWhole && health === 'serving';
  return {
    title: 'Repair the cluster',
    text: isDone
      ? 'All five nodes are running again. Try any fault you like; Ctrl-C in the terminal removes the demo. For a permanent cluster, run “omnikv start” in an empty directory.'
      : 'Heal the links and restart any crashed node. Each node fetches the entries that it missed.',
    isDone,
    label: 'Heal and recover',
    commands: [['heal'], ['recover']],
  };
}
