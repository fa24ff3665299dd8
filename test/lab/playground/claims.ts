/** Every kind of statement that the playground makes, with the facts that make it true. */

import {
  ballotsEqual,
  compareBallots,
  type Ballot,
} from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { MessageBody } from '../../../src/core/log/omnipaxos/model/messages.ts';
import { linkBetween } from '../../../src/lab/playground/model/state.ts';
import type { Entry, ServerState, State } from '../../../src/lab/playground/model/state.ts';
import {
  ballotText,
  entriesText,
  listText,
  named,
} from '../../../src/lab/playground/model/wording.ts';
import type { Turn, Witness } from './witness.ts';

/** What is known about the server that a statement is about. The turn is its latest one. */
export interface Facts extends Turn {
  readonly state: State;
  readonly witness: Witness;
}

/** The check gets the groups of the pattern. */
export type Claim<Subject = Facts> = readonly [
  pattern: string,
  check: (subject: Subject, ...groups: string[]) => boolean,
];

const ITEMS = (item: string) => `((?:${item})(?:(?:, | and )(?:${item}))*)`;
const ENTRY = String.raw`\d+ entries|\w+=\w+`;
const ENTRIES = ITEMS(ENTRY);
const WRITES = ITEMS(`its promise|its accepted round|${ENTRY}`);
const SERVERS = `(servers? ${ITEMS(String.raw`\d`).replace('(', '(?:')})`;
const BALLOT = String.raw`(\d+@\d)`;

const isMajority = ({ state }: Facts, count: number) => count > state.servers.length / 2;
const isAbove = (a: Ballot, b: Ballot) => compareBallots(a, b) > 0;
const runs = ({ role }: ServerState) => role === 'leader' || role === 'candidate';
const kindOf = ({ received }: Facts) => received?.body.kind;
const without = (log: readonly Entry[], other: readonly Entry[]) =>
  log.filter(({ id }) => other.every((entry) => entry.id !== id));
const newlyDecided = ({ before, after }: Facts) =>
  entriesText(after.log.slice(before.decidedIdx, after.decidedIdx));
const serversText = (pids: readonly number[]) => named('server', [...new Set(pids)].sort());
const isInert = ({ created, proposed }: Facts) => created.length + proposed.length === 0;

function unsynced({ promise, acceptedRound, log, durable }: ServerState): string {
  const parts = [
    isAbove(promise, durable.promise) && 'its promise',
    isAbove(acceptedRound, durable.acceptedRound) && 'its accepted round',
    entriesText(without(log, durable.log)),
  ];
  return listText(parts.filter((part) => typeof part === 'string').filter((part) => part !== ''));
}

/** The messages of one kind that have reached the server, with their senders. */
function inbox<Kind extends MessageBody<Entry>['kind']>({ witness, after }: Facts, kind: Kind) {
  return witness.turns.flatMap(({ received }) =>
    received?.to === after.pid && received.body.kind === kind
      ? [{ from: received.from, ...(received.body as Extract<MessageBody<Entry>, { kind: Kind }>) }]
      : [],
  );
}

function promisesFor(facts: Facts) {
  return inbox(facts, 'promise').filter(({ ballot }) => ballotsEqual(ballot, facts.after.promise));
}

/** Counts the servers of which the leader knows that they have synced that much of its log. */
function acceptCount(facts: Facts, length: number): number {
  const { pid, promise, durable } = facts.after;
  const votes = [
    { from: pid, ballot: durable.acceptedRound, acceptedIdx: durable.log.length },
    ...inbox(facts, 'accepted'),
    ...inbox(facts, 'promise').map((each) => ({ ...each, ballot: each.acceptedRound })),
    ...inbox(facts, 'heartbeatReply').flatMap(({ from, accepted }) =>
      accepted ? [{ from, ...accepted }] : [],
    ),
  ].filter(({ ballot, acceptedIdx }) => ballotsEqual(ballot, promise) && acceptedIdx >= length);
  return new Set(votes.map(({ from }) => from)).size;
}

function lastReplies({ witness, state, after }: Facts) {
  return state.servers.flatMap(({ pid }) => {
    const reply = witness.electionOf(after.pid).lastReplyOf(pid);
    return reply === undefined ? [] : [{ pid, ...reply }];
  });
}

/** Whether a majority, including the server, followed no higher ballot in its last round. */
function wasFollowed(facts: Facts): boolean {
  const { promise } = facts.before;
  const followers = lastReplies(facts).filter(({ followed }) => !isAbove(followed, promise));
  return isMajority(facts, followers.length + 1);
}

function hasHeardOfHigher(facts: Facts): boolean {
  return inbox(facts, 'heartbeatReply').some(({ ballot }) => isAbove(ballot, facts.before.promise));
}

function isCandidacy({ before, after }: Facts, ballot: string): boolean {
  const isNew = isAbove(after.promise, before.promise) && after.promise.pid === after.pid;
  return isNew && after.role === 'candidate' && ballot === ballotText(after.promise);
}

function isCounted({ received, witness, after }: Facts): boolean {
  const { round } = witness.electionOf(after.pid);
  return received?.body.kind === 'heartbeatReply' && received.body.heartbeatRound === round;
}

function sends(facts: Facts, kind: string, to: string, lostTo: string | undefined): boolean {
  const { state, sent } = facts;
  const own = sent.filter(({ body }) => body.kind.toLowerCase() === kind.toLowerCase());
  const lost = own.filter(
    ({ from, to: pid }) =>
      state.servers[pid - 1]!.role === 'crashed' || state.cutLinks.includes(linkBetween(from, pid)),
  );
  const receivers = (messages: typeof own) => serversText(messages.map((each) => each.to));
  return to === receivers(own) && lostTo === (lost.length === 0 ? undefined : receivers(lost));
}

const LOSS = `( \\(lost on the way(?: to ${SERVERS})?\\))?`;

/** The clauses of a sentence that begins with "Server N". */
// prettier-ignore
export const CLAUSES: readonly Claim[] = [
  ['reaches a timeout', (facts) => kindOf(facts) === undefined],
  [String.raw`receives (\w+) from server (\d)`, ({ received }, kind, from) =>
    received?.body.kind.toLowerCase() === kind.toLowerCase() && received.from === Number(from)],
  [`syncs ${WRITES} to disk`, ({ before, after }, what) => what === unsynced(before) && unsynced(after) === ''],
  ['syncs its disk', ({ before, after }) => before.disk === 'syncing' && after.disk === 'idle'],
  ['can no longer sync its disk', ({ after }) => after.disk === 'stalled'],
  ['can sync its disk again', ({ after }) => after.disk !== 'stalled'],
  [`is asked to (?:lead|put ${ENTRIES})`, ({ after }) => after.role !== 'crashed'],

  ['crashes', ({ after }) => after.role === 'crashed'],
  ['restarts from its disk', ({ before, after }) =>
    ballotsEqual(after.promise, before.durable.promise) && without(before.durable.log, after.log).length === 0],
  ['keeps what is on its disk', ({ before, after }) => unsynced({ ...before, durable: after }) === ''],
  [`loses ${WRITES}, which it had not synced`, ({ before, after }, what) => what === unsynced({ ...before, durable: after })],
  [`will have to hear of the decision on ${ENTRIES} again`, ({ before, after, state }, entries) =>
    entries === entriesText(state.decided.slice(after.decidedIdx, before.decidedIdx))],

  ['finds that it has no majority', (facts) => runs(facts.after) && !wasFollowed(facts)],
  ['finds that it is too slow to lead', (facts) => wasFollowed(facts) && unsynced(facts.after) !== ''],
  [`gives up on the leader of ballot ${BALLOT} because server (\\d) (has not answered its heartbeat|reports that it cannot lead)`,
    (facts, ballot, pid, evidence) => {
      const { followed } = facts.witness.electionOf(facts.after.pid);
      const reply = lastReplies(facts).find((each) => each.pid === Number(pid));
      if (ballot !== ballotText(followed) || followed.pid !== Number(pid) || followed.pid === facts.after.pid) return false;
      if (evidence.startsWith('has not')) return reply === undefined;
      return reply !== undefined && !(reply.isHappy && ballotsEqual(reply.ballot, followed));
    }],
  [`becomes a candidate with ballot ${BALLOT} because its heartbeats found a majority without a working leader`,
    (facts, ballot) => {
      const replies = lastReplies(facts);
      const isWorking = facts.before.role === 'leader' && wasFollowed(facts) && !hasHeardOfHigher(facts);
      return isCandidacy(facts, ballot) && !isWorking && isMajority(facts, replies.length + 1) && replies.every(({ isHappy }) => !isHappy);
    }],
  [`becomes a candidate with ballot ${BALLOT} because ${SERVERS} (?:is|are) stuck on a higher ballot without a working leader`,
    (facts, ballot, servers) => {
      const stuck = lastReplies(facts).filter(({ followed, isHappy }) => !isHappy && isAbove(followed, facts.before.promise));
      return isCandidacy(facts, ballot) && wasFollowed(facts) && servers === serversText(stuck.map(({ pid }) => pid));
    }],
  [`(?<=is asked to lead, (?:and )?)becomes a candidate with ballot ${BALLOT}`, isCandidacy],
  ['keeps its ballot', ({ before, after }) => runs(after) && ballotsEqual(before.promise, after.promise)],
  ['stops leading', ({ before, after }) => before.role === 'leader' && !runs(after)],
  ['stops being a candidate', ({ before, after }) => before.role === 'candidate' && !runs(after)],
  [`promises ballot ${BALLOT}`, ({ created }, ballot) =>
    created.some(({ body }) => body.kind === 'promise' && ballotText(body.ballot) === ballot)],
  [`raises its promise to ballot ${BALLOT}`, ({ before, after }, ballot) =>
    isAbove(after.promise, before.promise) && ballot === ballotText(after.promise)],
  ['leads now that a majority has promised', (facts) =>
    facts.after.role === 'leader' && isMajority(facts, new Set(promisesFor(facts).map(({ from }) => from)).size + 1)],
  ['cannot lead yet', ({ after }) => after.role === 'candidate'],

  ['accepts the leader’s log', ({ created, after }) =>
    created.some(({ body }) => body.kind === 'accepted' && ballotsEqual(body.ballot, after.acceptedRound))],
  [`discards ${ENTRIES}`, ({ before, after }, entries) => entries === entriesText(without(before.log, after.log))],
  [`writes ${ENTRIES} to its log`, ({ before, after }, entries) => entries === entriesText(without(after.log, before.log))],
  [`decides ${ENTRIES} now that a majority has accepted`, (facts, entries) =>
    entries === newlyDecided(facts) && isMajority(facts, acceptCount(facts, facts.after.decidedIdx))],
  [`learns from a Promise that an earlier leader decided ${ENTRIES}`, (facts, entries) =>
    entries === newlyDecided(facts) && promisesFor(facts).some(({ decidedIdx }) => decidedIdx === facts.after.decidedIdx)],
  [`marks ${ENTRIES} as decided`, (facts, entries) => {
    const body = facts.received?.body;
    return entries === newlyDecided(facts) && body !== undefined && 'decidedIdx' in body && body.decidedIdx >= facts.after.decidedIdx;
  }],
  ['still waits for a majority', (facts) =>
    facts.after.decidedIdx < facts.after.log.length && !isMajority(facts, acceptCount(facts, facts.after.decidedIdx + 1))],
  ['has nothing new to decide', ({ after }) => after.role === 'leader' && after.decidedIdx === after.log.length],

  ['queues it until a leader can take it', ({ proposed, after }) => proposed.length > 0 && without(proposed, after.log).length > 0],
  ['drops it because it does not lead', (facts) => isInert(facts) && !runs(facts.after)],
  ['(?:drops|rejects) it for lack of a majority', (facts) => !wasFollowed({ ...facts, before: facts.after })],
  ['(?:drops|rejects) it because it has heard of a higher ballot', hasHeardOfHigher],

  ['sends no answer', isInert],
  ['sends no answer for now', ({ sent }) => sent.length === 0],
  ['waits for its disk before it answers', ({ created, sent, received, after }) =>
    sent.length === 0 && after.disk !== 'idle' && created.some(({ to }) => to === received?.from)],
  ['notes it for its next timeout', isCounted],
  // A reply from before a restart can have the current number, but a round that waits for the disk is not evaluated.
  ['does not count it because its round is over', (facts) => !isCounted(facts) ||
    (facts.after.promise.pid === facts.after.pid && isAbove(facts.after.promise, facts.after.durable.promise))],
  ['learns that it was rejected', ({ received, after }) =>
    received?.body.kind === 'notAccepted' && runs(after) && isAbove(received.body.promise, after.promise)],
  ['ignores it because it has given up the rejected ballot', ({ received, after }) =>
    received?.body.kind === 'notAccepted' && !(runs(after) && isAbove(received.body.promise, after.promise))],
  [`ignores it because it has given up ballot ${BALLOT}`, (facts, ballot) =>
    isInert(facts) && ballot.endsWith(`@${facts.after.pid}`) && !(runs(facts.after) && ballot === ballotText(facts.after.promise))],
  [`sends (NotAccepted) to ${SERVERS} because it has promised a higher ballot${LOSS}`, (facts, kind, to, loss, lostTo) =>
    sends(facts, kind, to, loss && (lostTo ?? to)) &&
    facts.sent.every(({ body }) => body.kind !== 'notAccepted' || !isAbove(body.promise, facts.after.durable.promise))],
  [`sends (\\w+) to ${SERVERS}${LOSS}`, (facts, kind, to, loss, lostTo) => sends(facts, kind, to, loss && (lostTo ?? to))],
];

function heard({ witness, after, state }: Facts): Map<number, boolean> {
  return witness.heardBy(
    after.pid,
    state.servers.map(({ pid }) => pid),
  );
}

const happyPeers = (facts: Facts) => [...heard(facts)].flatMap(([pid, is]) => (is ? [pid] : []));
const hearsMajority = (facts: Facts) => isMajority(facts, heard(facts).size + 1);
const isHappy = ({ witness, after }: Facts) => witness.electionOf(after.pid).isHappy;

/** What the details of a server say about its election and its disk. */
// prettier-ignore
export const DETAILS: readonly Claim[] = [
  ['A crashed server starts no election', ({ after }) => after.role === 'crashed'],
  ['Its own election is under way', ({ after }) => after.role === 'candidate'],
  ['It believes that it has a working leader', (facts) =>
    isHappy(facts) || isAbove(facts.after.promise, facts.witness.electionOf(facts.after.pid).followed)],
  ['It has no working leader, but no majority has answered its latest heartbeats in time', (facts) =>
    !isHappy(facts) && !hearsMajority(facts)],
  [`It has no working leader, and hears a majority. But ${SERVERS} still reported a leader`, (facts, servers) =>
    !isHappy(facts) && hearsMajority(facts) && servers === serversText(happyPeers(facts))],
  ['It has no working leader, and nor has the majority that it hears. It may run at its next timeout', (facts) =>
    !isHappy(facts) && hearsMajority(facts) && happyPeers(facts).length === 0],
  ['Its ballots and its log are durable', ({ after }) =>
    unsynced(after) === '' && after.log.length === after.durable.log.length],
  [`A crash would lose ${WRITES}`, ({ after }, what) => what === unsynced(after)],
];

/** A message may wait for the disk, so its sender has a state at its creation and one at its departure. */
export interface Sending {
  readonly body: MessageBody<Entry>;
  readonly to: number;
  readonly creator: ServerState;
  readonly sender: ServerState;
  readonly state: State;
}

const COUNT = String.raw`(\d+) entr(?:y|ies)`;
const carried = ({ body }: Sending) =>
  body.kind === 'promise' ? body.suffix : 'firstIdx' in body ? body : { firstIdx: 0, entries: [] };

/** Whether the text names the entries of the message, and those are at that place of `log`. */
function carries(sending: Sending, text: string | undefined, log: readonly Entry[]): boolean {
  const { firstIdx, entries } = carried(sending);
  return (
    (text ?? '') === entriesText(entries) &&
    entries.every(({ id }, at) => log[firstIdx + at]?.id === id)
  );
}

const hasSynced = ({ sender }: Sending, ballot: Ballot) => !isAbove(ballot, sender.durable.promise);
const hasPromised = (sending: Sending, ballot: string) =>
  ballot === ballotText(sending.creator.promise) && hasSynced(sending, sending.creator.promise);

/** What a message is said to mean. */
// prettier-ignore
export const MEANINGS: readonly Claim<Sending>[] = [
  [`Will you follow my ballot ${BALLOT}\\? What is in your log`, (it, ballot) => runs(it.creator) && hasPromised(it, ballot)],
  [`I will reject every ballot below ${BALLOT}. My log has (?:no entries|${ENTRIES}) for you`, (it, ballot, entries) =>
    hasPromised(it, ballot) && carries(it, entries, it.creator.log)],
  ['If you lead, send me a Prepare', ({ body }) => body.kind === 'prepareRequest'],
  [`Start from my log: cut yours to ${COUNT}, and add (?:what I send next|${ENTRIES})`, (it, count, entries) =>
    Number(count) === carried(it).firstIdx && carries(it, entries, it.creator.log)],
  [`Add (?:nothing|${ENTRIES}) to your log`, (it, entries) => carries(it, entries, it.creator.log)],
  [`I have accepted your log, with ${COUNT}, and synced it`, ({ creator, sender: { durable }, to }, count) =>
    creator.acceptedRound.pid === to && creator.log.length === Number(count) &&
    (compareBallots(durable.acceptedRound, creator.acceptedRound) || durable.log.length - Number(count)) >= 0],
  [String.raw`The first (?:entry is|(\d+) entries are) final`, ({ state }, count = '1') => Number(count) <= state.decided.length],
  [`No. I have promised the higher ballot ${BALLOT}`, hasPromised],
  [`You are my leader, so please propose ${ENTRIES}`, ({ creator, to }) => creator.promise.pid === to],
  ['Send me the decided entries that I lack', ({ creator, state }) => creator.decidedIdx < state.decided.length],
  [`From position (\\d+) on, I have decided (?:nothing|${ENTRIES})`, (it, from, entries) =>
    Number(from) === carried(it).firstIdx && carries(it, entries, it.state.decided) &&
    it.creator.log.slice(Number(from), it.creator.decidedIdx).length === carried(it).entries.length],
  [`Are you there\\? I (?:lead ballot ${BALLOT}, and )?have decided ${COUNT}`, ({ creator }, ballot, count) =>
    Number(count) === creator.decidedIdx && ballot === (creator.role === 'leader' ? ballotText(creator.promise) : undefined)],
  ['I am here, and I believe that I have (a|no) working leader', ({ creator }, word) => creator.isHappy === (word === 'a')],
];
