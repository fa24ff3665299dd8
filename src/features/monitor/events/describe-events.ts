/** Formats cluster events as single lines of text and as JSON. */

import { formatDuration, printableLine } from '../../../core/base/text.ts';
import type { ClusterEvent, LeaderChangeReason } from './cluster-events.ts';
import { faultWords } from './describe-fault.ts';
import { inBallot, nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import { describeRecovery, describeSymptom } from '../findings/readings/describe-symptoms.ts';
import type { PastEvent } from './past-events.ts';
import { linkNames } from '../../../core/admin/diagnosis/diagnosis.ts';

type Json = Readonly<Record<string, unknown>>;

/** The state `starting` means a process that does not serve, which a node also has while it stops. */
const STOPS_OR_RESTARTS = 'is stopping or restarting';

export function describeEvent(event: ClusterEvent): string {
  switch (event.kind) {
    case 'leaderCame': {
      const { pid, n, before, reason } = event;
      if (reason.kind === 'anew') return `node ${pid} leads again${inBallot(n)}`;
      const why = describeReason(reason);
      const which = why === undefined ? '' : `, which ${why}`;
      const after = before === undefined || before === pid ? '' : ` after node ${before}${which}`;
      return `node ${pid} leads${inBallot(n)}${after}`;
    }
    case 'leaderLost': {
      const why = describeReason(event.reason);
      return `node ${event.pid} no longer leads${why === undefined ? '' : `: it ${why}`}`;
    }
    case 'nodeState':
      return describeState(event);
    case 'membersChanged':
      return describeMembers(event.members);
    case 'diskFull':
      return `the disk of node ${event.pid} is nearly full`;
    case 'diskRoom':
      return `the disk of node ${event.pid} has free space again`;
    case 'symptomBegan':
      return describeSymptom(event.symptom);
    case 'symptomEnded':
      return describeRecovery(event.symptom);
    case 'linksCut':
      return `${linkList(event.links)} cut`;
    case 'linksHealed':
      return `${linkList(event.links)} healed`;
    case 'linkFault': {
      const { links, fault } = event;
      return fault === undefined
        ? `${linkList(links)} no longer slow or lossy`
        : `${linkList(links)} slow or lossy: ${faultWords(fault)}`;
    }
    case 'linksLost':
      return `${linkList(event.links)} lost its connection`;
    case 'linksBack':
      return `${linkList(event.links)} connected again`;
    case 'relay': {
      const { pid, through } = event;
      return through === undefined
        ? `node ${pid} no longer relays`
        : `node ${pid} serves its clients through node ${through}`;
    }
    case 'writesBack': {
      const gap = formatDuration(event.gapMs);
      return event.isAtMost
        ? `writes work again, after ${gap} at most`
        : `writes were unavailable for ${gap}`;
    }
  }
}

/** Returns a phrase about the old leader, such as "is down", or undefined if there is no reason. */
function describeReason(reason: LeaderChangeReason): string | undefined {
  switch (reason.kind) {
    case 'first':
    case 'anew':
      return undefined;
    case 'notRunning':
      return reason.state === 'starting' ? STOPS_OR_RESTARTS : `is ${reason.state}`;
    case 'restarted':
      return 'was restarted';
    case 'silent':
      return 'does not answer';
    case 'noQuorum':
      return `reaches only ${reason.reached} of ${reason.of}`;
    case 'gaveWay':
      return 'was superseded: it handed over, restarted or had a slow disk';
  }
}

function describeState({ pid, from, to }: ClusterEvent & { readonly kind: 'nodeState' }): string {
  if (from === 'running' && to === 'starting') return `node ${pid} ${STOPS_OR_RESTARTS}`;
  if (to !== 'running') return `node ${pid} is ${to}`;
  return from === 'paused' ? `node ${pid} resumed` : `node ${pid} is back`;
}

/** Describes an event that was reconstructed from the nodes' logs. */
export function describePastEvent(event: PastEvent): string {
  switch (event.kind) {
    case 'started':
    case 'stopped':
    case 'crashed':
    case 'paused':
    case 'resumed':
      return `${nodeList(event.pids)} ${event.kind}`;
    case 'hadCrashed':
      return `${nodeList(event.pids)} had crashed at some earlier time`;
    case 'membersChanged':
      return describeMembers(event.members);
    case 'linksCut':
    case 'linksHealed':
    case 'linkFault':
      return describeEvent({ ...event, links: linkNames(event.links) });
    case 'symptomBegan':
    case 'symptomEnded':
      return describeEvent(event);
    case 'flushed':
      return printableLine(
        `${event.user === null ? `a client with the credential ${event.credential}` : `the Redis user ${event.user}`} ran ${event.command}${event.isReplacedSince ? '; an undo or import has replaced keys since' : ''}`,
      );
    case 'quorumLost':
      return `node ${event.pid}, the leader, lost its quorum`;
    case 'quorumBack':
      return `node ${event.pid} has its quorum again${withGap(event.gapMs)}`;
    case 'leads': {
      const { pid, n, before, wasPaused, gapMs } = event;
      const which = wasPaused ? ', which was paused' : '';
      const after = before === undefined || before === pid ? '' : ` after node ${before}${which}`;
      return `node ${pid} leads${inBallot(n)}${after}${withGap(gapMs)}`;
    }
  }
}

function describeMembers(members: readonly number[]): string {
  return members.length === 1
    ? `node ${members[0]} is the only member now`
    : `the members are ${members.join(', ')} now`;
}

function withGap(gapMs: number | undefined): string {
  return gapMs === undefined ? '' : `; no writes for ${formatDuration(gapMs)}`;
}

function linkList(links: readonly string[]): string {
  return links.length === 1 ? `link ${links[0]}` : `links ${links.join(', ')}`;
}

export function pastEventToJson(event: PastEvent): Json {
  const { atEpochMs, ...facts } = event;
  return { time: new Date(atEpochMs).toISOString(), ...facts, text: describePastEvent(event) };
}
