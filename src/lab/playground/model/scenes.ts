/**
 * The guided scenes. A scene only acts as a user could, and waits for the servers to respond.
 * test/lab/playground/scenes.txt has each text next to the steps that it describes.
 */

import type { Action, PacketAction } from './moves.ts';
import { isHeartbeat, type Packet, type ServerState, type State } from './state.ts';

type Condition = (state: State) => boolean;

interface Chapter {
  readonly title: string;
  readonly text: string;
  readonly actions?: readonly (Action | ((state: State) => Action))[];
  /** After its actions, the chapter takes steps until this holds. */
  readonly until?: Condition;
}

export interface Scene {
  readonly id: string;
  readonly title: string;
  readonly size: 3 | 5;
  /** Whether the scene begins after the first election, which server 1 wins. */
  readonly hasLeader: boolean;
  readonly intro: string;
  readonly chapters: readonly Chapter[];
  readonly outcome?: string;
}

const put = (pid: number, key: string, value: string): Action => ({ kind: 'put', pid, key, value });
const cut = (...links: string[]): Action => ({ kind: 'cut', links });

function onMessageTo(pid: number, kind: PacketAction['kind']): (state: State) => Action {
  return ({ packets }) => {
    const { id } = packets.findLast((packet) => packet.to === pid && !isHeartbeat(packet))!;
    return { kind, id };
  };
}

function server(pid: number, holds: (server: ServerState) => boolean): Condition {
  return ({ servers }) => holds(servers[pid - 1]!);
}

function arrived(kind: Packet['body']['kind']): Condition {
  return ({ packets }) =>
    packets.some(({ body, fate }) => body.kind === kind && fate === 'delivered');
}

const isCalm: Condition = ({ servers, packets }) =>
  servers.every(({ disk }) => disk !== 'syncing') &&
  packets.every((packet) => packet.fate !== 'flying' || isHeartbeat(packet));

const becomes = (pid: number, role: ServerState['role']) => server(pid, (it) => it.role === role);
const hasDecided = (pid: number) => server(pid, ({ decidedIdx }) => decidedIdx > 0);
const hasSynced = (pid: number) => server(pid, ({ durable }) => durable.log.length > 0);
const calmAnd = (holds: Condition) => (state: State) => isCalm(state) && holds(state);

const ELECTION: Scene = {
  id: 'election',
  title: 'An election and a put',
  size: 3,
  hasLeader: false,
  intro:
    'Three servers must agree on one log of writes, even if some crash or messages get lost. Each runs omnikv’s real OmniPaxos code, here in this page. First they need a leader.',
  chapters: [
    {
      title: 'A server asks to lead',
      text: 'Server 1 learns from heartbeats that it reaches a majority, and that there is no leader. It picks a ballot, which numbers its attempt to lead: 1@1 is attempt 1, by server 1. Prepare asks the others to follow it.',
      until: server(1, ({ durable }) => durable.promise.n > 0),
    },
    {
      title: 'The others promise',
      text: 'A Promise does two jobs. Its sender will reject every lower ballot, which shuts out older leaders. It also reports the sender’s log, so that the new leader misses no safe entry. It leaves only once it is on disk.',
      until: becomes(1, 'leader'),
    },
    {
      title: 'The leader aligns the logs',
      text: 'With its own promise, server 1 had two of three, which is a majority. It took the most recent of their logs, which is empty here. AcceptSync copies that log to the followers. Their accepted round becomes 1@1, which records whose log they hold.',
      until: isCalm,
    },
    {
      title: 'put key 5',
      text: 'The leader adds the entry to its log, and sends it out in AcceptDecide. At first it is only written to memory, where a crash would erase it. A follower answers Accepted only when the entry is durable on its disk.',
      actions: [put(1, 'key', '5')],
      until: server(3, ({ log }) => log.length > 0),
    },
    {
      title: 'A majority makes it safe',
      text: 'The entry is safe as soon as it is on a second disk, because a majority has then accepted it in the same ballot. The leader learns that from Accepted, decides the entry, and tells the others. Only decided entries reach a store.',
      until: isCalm,
    },
  ],
  outcome:
    'Every store has key=5. The entry was safe once a majority had it on disk in the same ballot: any later leader needs promises from a majority too, so at least one of them will report it.',
};

const CRASH: Scene = {
  id: 'crash',
  title: 'A crash and a recovery',
  size: 3,
  hasLeader: true,
  intro:
    'Server 1 leads. A follower is about to crash in the middle of a write. What does it lose, and how does it catch up?',
  chapters: [
    {
      title: 'put key 5',
      text: 'The entry reaches server 2. Its dashed outline shows that it is only written to memory, so server 2 has not answered yet.',
      actions: [put(1, 'key', '5')],
      until: server(2, ({ log }) => log.length > 0),
    },
    {
      title: 'crash 2',
      text: 'Server 2 loses the entry, but keeps its promise, which was on disk. It never sent Accepted, so the leader never counted on it. Servers 1 and 3 are still a majority, and decide the entry.',
      actions: [{ kind: 'crash', pid: 2 }],
      until: isCalm,
    },
    {
      title: 'recover 2',
      text: 'Server 2 reads its disk and calls failRecovery(), which asks who leads. The leader answers with Prepare, learns from the Promise how long the log of server 2 is, and sends the rest.',
      actions: [{ kind: 'recover', pid: 2 }],
      until: calmAnd(hasDecided(2)),
    },
  ],
  outcome:
    'Every store has key=5. A crash erases only what is not yet durable, and a server never confirms anything before it is durable.',
};

const OVERWRITE: Scene = {
  id: 'overwrite',
  title: 'An entry is overwritten',
  size: 3,
  hasLeader: true,
  intro:
    'Server 1 leads, and is about to lose its network in the middle of a write. Is an entry safe once the leader has it on disk?',
  chapters: [
    {
      title: 'One disk is not enough',
      text: 'Server 1 accepts key=old, and makes it durable. But one of its messages is lost, the other is delayed, and its links fail. With one disk of three, it cannot decide the entry.',
      actions: [
        put(1, 'key', 'old'),
        onMessageTo(3, 'drop'),
        onMessageTo(2, 'hold'),
        cut('1-2', '1-3'),
      ],
      until: isCalm,
    },
    {
      title: 'The majority moves on',
      text: 'Servers 2 and 3 miss the leader’s heartbeats, and elect server 3 with a higher ballot. Neither has seen key=old, so the new leader’s log lacks it. Server 1 knows nothing of this election, and still calls itself the leader.',
      until: calmAnd(becomes(3, 'leader')),
    },
    {
      title: 'Another entry takes its place',
      text: 'The new leader puts key=new at the same position of the log. Once this entry is on two disks of three, it is safe, and the leader will decide it.',
      actions: [put(3, 'key', 'new')],
      until: isCalm,
    },
    {
      title: 'The promise does its job',
      text: 'The delayed message with key=old finally reaches server 2. Accepting it would give the old leader a majority for a conflicting entry. But server 2 has promised ballot 2@3, so it rejects 1@1.',
      actions: [{ kind: 'heal', links: ['1-2', '1-3'] }, onMessageTo(2, 'release')],
      until: arrived('notAccepted'),
    },
    {
      title: 'The old leader follows',
      text: 'Server 1 hears the new leader, and promises its ballot. AcceptSync removes what the leader’s log does not have, so key=old is erased. Then key=new takes its place.',
      until: calmAnd(hasDecided(1)),
    },
  ],
  outcome:
    'Every store has key=new. The entry key=old was durable on one disk, but never on a majority. It was never decided, so no store applied it, and no client would have been told that it succeeded.',
};

const SURVIVAL: Scene = {
  id: 'survival',
  title: 'An entry outlives its leader',
  size: 3,
  hasLeader: true,
  intro:
    'This time an entry reaches a majority before the leader fails. But the next leader has never seen it. Can the entry get lost?',
  chapters: [
    {
      title: 'Two disks of three',
      text: 'The message to server 2 is lost, but servers 1 and 3 make key=5 durable. From that moment the entry is safe, although no server knows it yet.',
      actions: [put(1, 'key', '5'), onMessageTo(2, 'drop')],
      until: hasSynced(3),
    },
    {
      title: 'The Promise carries the entry',
      text: 'The leader crashes, and server 2 tries to lead with an empty log. It needs a majority, and every majority includes a server that has key=5. Watch the Promise of server 3.',
      actions: [
        { kind: 'crash', pid: 1 },
        { kind: 'lead', pid: 2 },
      ],
      until: becomes(2, 'leader'),
    },
    {
      title: 'The new leader finishes the work',
      text: 'Server 2 has adopted the most recent log: the one with the highest accepted round, and among those the longest. It decides that log once a majority has accepted it in the new ballot.',
      until: isCalm,
    },
  ],
  outcome:
    'Servers 2 and 3 have key=5. Any two majorities share a server, so the promises always bring a safe entry to the next leader.',
};

const QUORUM_LOSS: Scene = {
  id: 'quorum-loss',
  title: 'A leader loses its quorum',
  size: 5,
  hasLeader: true,
  intro:
    'Networks can fail partly. Here the leader stays alive but loses its majority, or quorum. A protocol that replaces only a silent leader would wait forever.',
  chapters: [
    {
      title: 'Only server 3 reaches a majority',
      text: 'Server 3 still hears the leader, so silence will not alarm it. But a heartbeat also says whether the leader has a majority. Server 1 reports that it has none, and server 3 steps in.',
      actions: [cut('1-2', '1-4', '1-5', '2-4', '2-5', '4-5')],
      until: becomes(3, 'candidate'),
    },
    {
      title: 'Server 3 takes over',
      text: 'The other servers do not compete, because a server becomes a candidate only if a majority answers its heartbeats.',
      until: isCalm,
    },
    {
      title: 'Writes go on',
      text: 'Followers never need to reach each other, so the four links of server 3 are enough.',
      actions: [put(3, 'key', '5')],
      until: isCalm,
    },
  ],
  outcome:
    'Every store has key=5, with six of ten links cut. OmniPaxos goes on as long as one server is connected to a majority.',
};

const CONSTRAINED: Scene = {
  id: 'constrained',
  title: 'A constrained election',
  size: 5,
  hasLeader: true,
  intro:
    'The only server that reaches a majority will have an outdated log. A protocol that elects only servers with an up-to-date log, as Raft does, would find no leader.',
  chapters: [
    {
      title: 'Server 3 falls behind',
      text: 'Server 3 loses its link to the leader, which decides key=5 without it.',
      actions: [cut('1-3'), put(1, 'key', '5')],
      until: hasDecided(1),
    },
    {
      title: 'The leader is cut off',
      text: 'Server 1 loses all its links before it can announce the decision. Servers 2, 4 and 5 have the entry, but reach only server 3, whose log is empty.',
      actions: [cut('1-2', '1-4', '1-5', '2-4', '2-5', '4-5')],
      until: becomes(3, 'candidate'),
    },
    {
      title: 'It is elected, and then catches up',
      text: 'The election asks only who reaches a majority, and ignores the logs. That is safe, because the promises bring key=5 to server 3 before it proposes anything.',
      until: isCalm,
    },
    {
      title: 'Writes go on',
      text: 'The new leader adds an entry after the one that it adopted.',
      actions: [put(3, 'key', '6')],
      until: isCalm,
    },
  ],
  outcome:
    'Servers 2 to 5 have key=6, after key=5 in their logs. Server 1 is behind, but nothing that it decided was lost. A leader needs good connections, and gets its log from the promises.',
};

const CHAINED: Scene = {
  id: 'chained',
  title: 'A chained partition',
  size: 3,
  hasLeader: true,
  intro:
    'One cut link turns three servers into a chain, and both ends still reach a majority. If each end took over whenever it missed the other, they would depose each other forever.',
  chapters: [
    {
      title: 'Server 3 holds back',
      text: 'Server 3 no longer hears the leader. But the heartbeats of server 2 say that it has a working leader, so server 3 starts no election.',
      actions: [cut('1-3')],
      until: server(3, ({ isHappy }) => !isHappy),
    },
    {
      title: 'Writes go on',
      text: 'Servers 1 and 2 are a majority, and decide key=5.',
      actions: [put(1, 'key', '5')],
      until: isCalm,
    },
    {
      title: 'Server 3 asks its neighbour',
      text: 'Heartbeats also say how much is decided. A decided entry never changes, so server 3 can copy it from any server. This step is omnikv’s addition to the protocol.',
      until: calmAnd(hasDecided(3)),
    },
  ],
  outcome:
    'Every store has key=5, and server 1 still leads with its first ballot. A leader that has a majority is not replaced.',
};

export const FREE_PLAY =
  'Put keys, crash servers, stall disks, cut links, and hold or drop messages. Next and Play show how the servers respond. Can you make two of them decide different entries?';

function freePlay(size: Scene['size']): Scene {
  const title = `Free play with ${size} servers`;
  return { id: `free-${size}`, title, size, hasLeader: false, intro: FREE_PLAY, chapters: [] };
}

export const SCENES: readonly Scene[] = [
  ELECTION,
  CRASH,
  OVERWRITE,
  SURVIVAL,
  QUORUM_LOSS,
  CONSTRAINED,
  CHAINED,
  freePlay(3),
  freePlay(5),
];
