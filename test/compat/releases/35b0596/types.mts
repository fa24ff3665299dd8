import { connect, MemoryStorage, OmniPaxosConfig } from 'omnikv';
import type { Ballot, Client, Message, OmniPaxos, OmniPaxosStatus, Storage, StoredState, Value } from 'omnikv';

const ZERO: Ballot = { configurationId: 0, n: 0, priority: 0, pid: 0 };
const EMPTY: StoredState = { promise: ZERO, acceptedRound: ZERO, decidedRound: ZERO, decidedIdx: 0, acceptedIdx: 0, compactedIdx: 0 };

declare const own: Pick<Storage<string>, 'isUsed' | 'entries' | 'sizeOf' | 'submit' | 'durablePosition' | 'failure' | 'startFlush' | 'flush' | 'close'>;
const config = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] });
const server: OmniPaxos<string> = config.build({ ...own, state: () => EMPTY });

export class Observed extends MemoryStorage<string> {
  override state(): StoredState {
    return super.state();
  }
}

const status: OmniPaxosStatus = server.status();
export const leaders: (number | undefined)[] = [status.leader, status.election.leader.pid, status.peers[0].lastReply?.leader.pid];

export function numberOf({ body }: Message<string>): number | undefined {
  if (body.kind === 'prepare') return body.n.n;
  if (body.kind === 'heartbeatRequest') return body.progress?.n.pid ?? body.round;
  if (body.kind === 'heartbeatReply') return body.accepted?.n.pid ?? body.leader.pid;
  return undefined;
}
server.handleIncoming({ configurationId: 1, from: 2, to: 1, body: { kind: 'readRequest', n: ZERO, round: 1 } });

const client: Client = connect({ clusterId: 'id', nodes: new Map([[1, 'node1.sock']]) });
export const value: Value | undefined = (await client.get('key'))?.value;
