/**
 * Describes a step by comparing a server before and after it. Nothing here predicts what the protocol
 * does, so a sentence can only report what happened.
 */

import { ballotsEqual } from '../../core/logic/omnipaxos/model/ballot.js';
import { missingFrom, type Packet, type ServerState } from './state.js';
import { ballotText, entriesText, kindText, listText, named } from './wording.js';

/** A part of a sentence whose subject is the server, or false if it does not apply. */
type Clause = string | false;

export function sentenceOf(pid: number, clauses: readonly string[]): string {
  const last = clauses.length > 1 ? `, and ${clauses.at(-1)!}` : '';
  return `Server ${pid} ${(last === '' ? clauses : clauses.slice(0, -1)).join(', ')}${last}.`;
}

export function changesOf(before: ServerState, after: ServerState): string[] {
  if (after.role === 'crashed') {
    return before.role === 'crashed' ? [] : lossesOf(before, after);
  }
  const clauses = [...roleChanges(before, after), ...logChanges(before, after)];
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
export function inactionOf({ role, log, decidedIdx, disk }: ServerState, { body }: Packet): string {
  if (body.kind === 'heartbeatReply') return 'notes it for its next timeout';
  if (body.kind === 'prepare' && disk !== 'idle') return 'waits for its disk before it answers';
  if (body.kind === 'notAccepted') return 'learns that it was rejected';
  if (role === 'candidate' && body.kind === 'promise') return 'cannot lead yet';
  if (role !== 'leader' || body.kind !== 'accepted') return 'sends no answer';
  return decidedIdx < log.length ? 'still waits for a majority' : 'has nothing new to decide';
}

function lossesOf(before: ServerState, after: ServerState): string[] {
  const lost = unsyncedText(before);
  const forgotten = entriesText(after.log.slice(after.decidedIdx, before.decidedIdx));
  return [
    lost === '' ? 'keeps what is on its disk' : `loses ${lost}, which it had not synced`,
    ...(forgotten === '' ? [] : [`will have to hear of the decision on ${forgotten} again`]),
  ];
}

function roleChanges(before: ServerState, after: ServerState): Clause[] {
  const ballot = ballotText(after.promise);
  const leads = ({ role }: ServerState) => role === 'leader' || role === 'candidate';
  const hasPromised = !ballotsEqual(before.promise, after.promise);
  const trouble = after.hasQuorum ? 'it is too slow to lead' : 'it has no majority';
  const isUnhappy = before.isHappy && !after.isHappy;
  return [
    isUnhappy && (leads(after) ? `finds that ${trouble}` : 'has heard from no working leader'),
    leads(before) && !leads(after) && 'stops leading',
    hasPromised && `${leads(after) ? 'becomes a candidate with' : 'promises'} ballot ${ballot}`,
    before.role !== 'leader' && after.role === 'leader' && 'leads now that a majority has promised',
  ];
}

function logChanges(before: ServerState, after: ServerState): Clause[] {
  const removed = entriesText(missingFrom(after.log, before.log));
  const added = entriesText(missingFrom(before.log, after.log));
  const decided = entriesText(after.log.slice(before.decidedIdx, after.decidedIdx));
  const hasAccepted = !ballotsEqual(before.acceptedRound, after.acceptedRound);
  const hasCounted = after.role === 'leader' && added === '';
  return [
    hasAccepted && after.role !== 'leader' && 'accepts the leader’s log',
    removed !== '' && `discards ${removed}`,
    added !== '' && `writes ${added} to its log`,
    decided !== '' &&
      (hasCounted
        ? `decides ${decided} now that a majority has accepted`
        : `marks ${decided} as decided`),
  ];
}
