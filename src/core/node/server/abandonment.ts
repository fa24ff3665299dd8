/**
 * A survivor's part in `omnikv member abandon`: it checks the request, and then narrows its
 * configuration (omnipaxos/narrowing.ts).
 *
 * Narrowing is safe even if the other members run, unless they narrow too. A node cannot rule that
 * out, but it rejects the request while it has any sign that one of them is alive (M21).
 */

import { ABANDON_SILENCE_MS, NARROWING_MS } from '../../base/limits.ts';
import type { PeerLinks } from '../../transport/peer-links.ts';
import type { RequestOf } from '../../store/wire/requests.ts';
import type { Replica } from '../replica/replica.ts';
import type { Refusal } from '../replica/requests/request.ts';

export interface Survivor {
  readonly pid: number;
  readonly tickMs: number;
  readonly replica: Pick<Replica, 'configuration' | 'narrowingObstacle' | 'narrow'>;
  readonly links: Pick<PeerLinks, 'isUp' | 'absentForMs' | 'failedDial'>;
}

/** Returns why the node rejects the request, in which case it has changed nothing. */
export function abandon(node: Survivor, request: RequestOf<'abandon'>): Refusal | undefined {
  const obstacle = obstacleTo(node, request);
  if (obstacle !== undefined) {
    const message = `node ${node.pid} rejects the request: ${obstacle}`;
    return { code: 'OMNIKV_NOT_ABANDONED', message, leader: 0 };
  }
  if (!request.isCheck) node.replica.narrow(request.survivors, NARROWING_MS / node.tickMs);
  return undefined;
}

function obstacleTo(node: Survivor, { ends, survivors }: RequestOf<'abandon'>): string | undefined {
  const { replica, links } = node;
  const { configurationId = 0, members = [] } = replica.configuration ?? {};
  if (configurationId !== ends) return `it is in configuration ${configurationId}, not ${ends}`;
  const obstacle = replica.narrowingObstacle(survivors);
  if (obstacle !== undefined) return obstacle;
  // A silence counts from this node's start at the earliest. The shortest one decides the wait.
  const named = members.filter((member) => !survivors.includes(member));
  for (const pid of named.sort((a, b) => links.absentForMs(a) - links.absentForMs(b))) {
    const absentMs = links.absentForMs(pid);
    if (absentMs >= ABANDON_SILENCE_MS) continue;
    const dial = links.failedDial(pid);
    if (dial?.isAnswered === true) {
      return `an omnikv node answers at ${dial.address}, the address of node ${pid}: ${dial.problem}`;
    }
    if (links.isUp(pid) && absentMs < 1_000) return `it is connected to node ${pid}`;
    const seconds = Math.floor(absentMs / 1_000);
    return `it has missed node ${pid} for only ${seconds} s; try again in ${ABANDON_SILENCE_MS / 1_000 - seconds} s`;
  }
  const apart = survivors.find((pid) => pid !== node.pid && !links.isUp(pid));
  return apart === undefined ? undefined : `it has no connection to the survivor ${apart}`;
}
