/**
 * Describes a step by comparing a server before and after it. The same change can have several
 * causes, so a clause that gives a reason also looks at the input. test/lab/playground/claims.ts checks
 * each clause against the protocol, and needs a row for a new one.
 */

import { ballotsEqual, compareBallots } from '../../../core/log/omnipaxos/model/ballot.ts';
import { candidacyReason, knowsHigherBallot, leaderLossOf } from './election.ts';
import { hasOwnBallot, missingFrom, type Packet, type ServerState } from './state.ts';
import { ballotText, entriesText, kindText, listText, named } from './wording.ts';

/** A part of a sentence whose subject is the server, or false if it does not apply. */
type Clause = string | false;

export function sentenceOf(pid: number, clauses: readonly string[]): string {
  const last = clauses.length > 1 ? `, and ${clauses.at(-1)!}` : '';
  return `Server ${pid} ${(last === '' ? clauses : clauses.slice(0, -1)).join(', ')}${last}.`;
}

/** The kind of the message that a server received, its clock, its disk, or an action of the user. */
export type Input = Packet['body']['kind'] | 'tick' | 'sync' | 'action';

interface Change {
  readonly before: ServerState;
  readonly after: ServerState;
  readonly input: Input;
  /** The number of servers in the cluster. */
  readonly size: number;
}

export function changesOf(change: Change): string[] {
  const { before, after } = change;
  if (after.role === 'crashed') {
    return before.role === 'crashed' ? [] : lossesOf(before, after);
  }
  const clauses = [...roleChanges(change), ...logChanges(change)];
  return clauses.filter((clause) => clause !== false);
}

/** Names what the server has written but not synced, or returns '' if that is nothing of note. */
export function unsyncedText({ promise, acceptedRound, log, durable }: ServerState): string {
  const parts = [
    ballotsEqual(promise, durable.promise) ? '' : 'its promise',
    ballotsEqual(acceptedRound, durable.acceptedRound) ? '' : 'its accepted round',
    entriesText(missingFrom(durable.log, log)),
  ];
  return listText(parts.filter((part) => part !== ''));
}

export function sendingsOf(packets: readonly Packet[]): string[] {
  return [...new Set(packets.map(kindText))].map((kind) => {
    const sent = packets.filter((packet) => kindText(packet) === kind);
    const lost = sent.filter(({ fate }) => fate === 'lost');
    const refusal = kind === 'NotAccepted' ? ' because it has promised a higher ballot' : '';
    const clause = `sends ${kind} to ${receiversOf(sent)}${refusal}`;
    if (lost.length === 0) return clause;
    return `${clause} (lost on the way${lost.length < sent.length ? ` to ${receiversOf(lost)}` : ''})`;
  });
}

function receiversOf(packets: readonly Packet[]): string {
  return named('server', [...new Set(packets.map(({ to }) => to))].sort());
}

/** Completes the sentence for a message that had no visible effect on its receiver. */
export function inactionOf(server: ServerState, { body }: Packet): string {
  const { role, promise, log, decidedIdx } = server;
  const waits = 'waits for its disk before it answers';
  switch (body.kind) {
    case 'heartbeatReply':
      return body.heartbeatRound === server.heartbeatRound
        ? 'notes it for its next timeout'
        : 'does not count it because its round is over';
    case 'prepare':
    case 'heartbeatRequest':
      return waits;
    case 'acceptSync':
    case 'acceptDecide':
    case 'decide':
      return compareBallots(body.ballot, promise) < 0 ? waits : silenceOf(server);
    case 'notAccepted':
      return hasOwnBallot(server) && compareBallots(body.promise, promise) > 0
        ? 'learns that it was rejected'
        : 'ignores it because it has given up the rejected ballot';
    case 'promise':
    case 'accepted':
      if (!hasOwnBallot(server) || !ballotsEqual(body.ballot, promise))
        return `ignores it because it has given up ballot ${ballotText(body.ballot)}`;
      if (role === 'candidate') return 'cannot lead yet';
      return decidedIdx < log.length ? 'still waits for a majority' : 'has nothing new to decide';
    case 'proposalForward':
      if (role === 'candidate') return QUEUES;
      return `drops it ${role === 'leader' ? refusalOf(server) : 'because it does not lead'}`;
    default:
      return silenceOf(server);
  }
}

export const QUEUES = 'queues it until a leader can take it';

/** Says why a leader takes no entry. */
export function refusalOf(leader: ServerState): string {
  return knowsHigherBallot(leader)
    ? 'because it has heard of a higher ballot'
    : 'for lack of a majority';
}

/** An answer may be waiting for a write that is not synced. */
function silenceOf({ disk }: ServerState): string {
  return disk === 'idle' ? 'sends no answer' : 'sends no answer for now';
}

function lossesOf(before: ServerState, after: ServerState): string[] {
  const lost = unsyncedText(before);
  // The disk may still hold older entries at the decided positions.
  const forgotten = entriesText(before.log.slice(after.decidedIdx, before.decidedIdx));
  return [
    lost === '' ? 'keeps what is on its disk' : `loses ${lost}, which it had not synced`,
    ...(forgotten === '' ? [] : [`will have to hear of the decision on ${forgotten} again`]),
  ];
}

function roleChanges({ before, after, input, size }: Change): Clause[] {
  const ballot = `ballot ${ballotText(after.promise)}`;
  const hasPromised = !ballotsEqual(before.promise, after.promise);
  const isCandidacy = hasPromised && hasOwnBallot(after);
  const reason =
    isCandidacy && input === 'tick' ? ` because ${candidacyReason(before, after, size)}` : '';
  return [
    before.isHappy && !after.isHappy && leaderLossOf(after),
    hasOwnBallot(before) &&
      !hasOwnBallot(after) &&
      (before.role === 'leader' ? 'stops leading' : 'stops being a candidate'),
    isCandidacy && `becomes a candidate with ${ballot}${reason}`,
    hasPromised &&
      !isCandidacy &&
      (input === 'prepare' ? `promises ${ballot}` : `raises its promise to ${ballot}`),
    before.role !== 'leader' && after.role === 'leader' && 'leads now that a majority has promised',
  ];
}

function logChanges(change: Change): Clause[] {
  const { before, after } = change;
  const removed = entriesText(missingFrom(after.log, before.log));
  const added = entriesText(missingFrom(before.log, after.log));
  const decided = entriesText(after.log.slice(before.decidedIdx, after.decidedIdx));
  const hasAccepted = !ballotsEqual(before.acceptedRound, after.acceptedRound);
  return [
    hasAccepted && after.role !== 'leader' && 'accepts the leader’s log',
    removed !== '' && `discards ${removed}`,
    added !== '' && `writes ${added} to its log`,
    decided !== '' && decisionOf(change, decided),
  ];
}

/** Only a leader that counts the accepts of its own ballot decides. Any other server is told. */
function decisionOf({ before, after, input }: Change, entries: string): string {
  if (after.role !== 'leader' || input === 'decidedEntries') return `marks ${entries} as decided`;
  return before.role === 'leader'
    ? `decides ${entries} now that a majority has accepted`
    : `learns from a Promise that an earlier leader decided ${entries}`;
}
