/**
 * Derives the state of each direction of each link from the reports of both ends. This module is
 * pure.
 *
 * An injected fault counts immediately, before a heartbeat round reveals it. Otherwise the
 * heartbeats decide, and one successful round trip proves that both directions work.
 */

import type { DirectedFault, LinkFault } from '../../store/wire/link-fault.ts';
import type { LinkStatus } from '../../store/wire/node-status.ts';
import type { NodeView } from './cluster-status.ts';

/**
 * `down` means that one end is not running or there is no connection. `unknown` means that no fault
 * is injected, but no heartbeat reply has arrived or one end did not report.
 */
export type LinkState = 'works' | 'cut' | 'faulty' | 'down' | 'unknown';

/** One direction of a link: the messages that `from` sends to `to`. */
export interface LinkOverview {
  readonly from: number;
  readonly to: number;
  readonly state: LinkState;
  /** The injected fault. It is set even if the link is down for another reason. */
  readonly fault: LinkFault | undefined;
  /** Both nodes are running, so any failure is caused by the link. */
  readonly areEndsUp: boolean;
}

/**
 * `faults` are this host's stored faults, which are used if an end did not report. They then apply to
 * both directions, because the file changes before the other end's report does.
 */
export function linksBetween(
  nodes: readonly NodeView[],
  faults: readonly DirectedFault[],
): readonly LinkOverview[] {
  const faultOf = (from: NodeView, to: NodeView) => {
    const isReported = to.status !== undefined || from.isRemote === true;
    if (from.status !== undefined && isReported) return linkStatus(from, to)?.fault;
    return faults.find((fault) => fault.from === from.pid && fault.to === to.pid)?.fault;
  };
  return nodes.flatMap((from) => {
    const others = nodes.filter((to) => to.pid !== from.pid);
    return others.map((to) =>
      linkOf({ from, to, fault: faultOf(from, to), back: faultOf(to, from) }),
    );
  });
}

interface Ends {
  readonly from: NodeView;
  readonly to: NodeView;
  readonly fault: LinkFault | undefined;
  /** The fault of the opposite direction. */
  readonly back: LinkFault | undefined;
}

function linkOf(ends: Ends): LinkOverview {
  const { from, to, fault } = ends;
  const areEndsUp = from.state === 'running' && to.state === 'running';
  const state = areEndsUp ? stateOf(ends) : 'down';
  return {
    from: from.pid,
    to: to.pid,
    state,
    fault: isFault(fault) ? fault : undefined,
    areEndsUp,
  };
}

function stateOf({ from, to, fault, back: backFault }: Ends): LinkState {
  const forth = linkStatus(from, to);
  const back = linkStatus(to, from);
  if (fault?.isCut === true) return 'cut';
  if (forth?.state === 'down' || (forth === undefined && back?.state === 'down')) return 'down';
  if (isFault(fault)) return 'faulty';
  const heard = [forth?.isHeard, back?.isHeard];
  if (heard.includes(true)) return 'works';
  // A cut in the opposite direction explains the missing heartbeat replies.
  if (backFault?.isCut === true && forth !== undefined) return 'works';
  return heard.includes(false) || forth === undefined ? 'unknown' : 'works';
}

/**
 * `couldBeHeard` is true if neither direction is cut or down. `isHeard` also requires that `from`
 * reports heartbeat replies from `to`. Without that report, the report of `to` is used; without
 * either, replies are assumed unless a direction is `unknown`.
 */
export function isHeard(
  from: NodeView,
  to: NodeView,
  links: readonly LinkOverview[],
): { readonly isHeard: boolean; readonly couldBeHeard: boolean } {
  const states = [stateIn(links, from.pid, to.pid), stateIn(links, to.pid, from.pid)];
  const couldBeHeard = !states.includes('cut') && !states.includes('down');
  const said = linkStatus(from, to)?.isHeard ?? linkStatus(to, from)?.isHeard;
  return { couldBeHeard, isHeard: couldBeHeard && (said ?? !states.includes('unknown')) };
}

export function stateIn(links: readonly LinkOverview[], from: number, to: number): LinkState {
  return links.find((link) => link.from === from && link.to === to)?.state ?? 'unknown';
}

function linkStatus(from: NodeView, to: NodeView): LinkStatus | undefined {
  return from.status?.links[String(to.pid)];
}

export function isFault(fault: LinkFault | undefined): fault is LinkFault {
  if (fault === undefined) return false;
  const { delayMs, jitterMs, dropProbability, duplicateProbability, reorderProbability } = fault;
  const numbers = [delayMs, jitterMs, dropProbability, duplicateProbability, reorderProbability];
  return fault.isCut || numbers.some((number) => number > 0) || fault.bytesPerSecond !== undefined;
}
