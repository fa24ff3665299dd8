/** Builds a node's response to `status`. This code is not on the hot path. */

import { formatBallot } from '../../log/omnipaxos/model/ballot.ts';
import type { ElectionStatus, OmniPaxosStatus } from '../../log/omnipaxos/omnipaxos.ts';
import type { PeerLinks } from '../../transport/peer-links.ts';
import type { DialStatus, HeartbeatStatus, LinkStatus } from '../../store/wire/node-status.ts';
import { roundTripMsTo, type PeerWatch } from '../../../features/monitor/node/peer-watch.ts';
import type { ZoneWatch } from '../../../features/monitor/node/zone-watch.ts';

interface LinkSources {
  readonly links: Pick<PeerLinks, 'isUp' | 'faultTo' | 'failedDial' | 'rttMs' | 'absentForMs'>;
  readonly watch: PeerWatch;
  readonly zones: Pick<ZoneWatch, 'zoneOf'>;
  readonly tickMs: number;
}

/** Returns the fields of `NodeStatus` that come from the protocol and the links. */
export function describeProtocol(protocol: OmniPaxosStatus, sources: LinkSources) {
  const { election } = protocol;
  return {
    pid: protocol.pid,
    role: protocol.role,
    phase: protocol.phase,
    leader: protocol.leaderPid ?? null,
    isServing: protocol.isServing,
    survivors: protocol.survivors,
    ballot: formatBallot(protocol.promise),
    promise: formatBallot(protocol.promise),
    acceptedRound: formatBallot(protocol.acceptedRound),
    decidedIdx: protocol.decidedIdx,
    acceptedIdx: protocol.acceptedIdx,
    compactedIdx: protocol.compactedIdx,
    links: describeLinks(protocol, sources),
    election: { ...heartbeatOf(election), hasQuorum: election.hasQuorum },
  };
}

function describeLinks(
  { peers }: OmniPaxosStatus,
  sources: LinkSources,
): Readonly<Record<string, LinkStatus>> {
  const { links, watch, zones } = sources;
  const described = peers.map((peer): [string, LinkStatus] => {
    const { pid, acceptedIdx, lastReply } = peer;
    const roundTripMs = lastReply && roundTripMsTo(peer, sources);
    return [
      String(pid),
      {
        state: links.isUp(pid) ? 'connected' : 'down',
        isHeard: lastReply !== undefined,
        ...watch.timesOf(pid),
        absentForMs: Math.round(links.absentForMs(pid)),
        acceptedIdx,
        heartbeat: lastReply && heartbeatOf(lastReply),
        fault: links.faultTo(pid),
        dial: dialOf(links.failedDial(pid)),
        roundTripMs: roundTripMs && Math.round(10 * roundTripMs) / 10,
        zone: zones.zoneOf(pid),
      },
    ];
  });
  return Object.fromEntries(described);
}

function dialOf(dial: DialStatus | undefined): DialStatus | undefined {
  if (dial === undefined) return undefined;
  const { address, resolved, problem, isAnswered } = dial;
  return { address, resolved, problem, isAnswered };
}

function heartbeatOf({ ballot, followed, isHappy }: ElectionStatus): HeartbeatStatus {
  return { ballot: formatBallot(ballot), leader: formatBallot(followed), isHappy };
}
