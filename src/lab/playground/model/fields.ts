/** The fields of a message and the state of a server, each with its value and its meaning. */

import type { Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import { ELECTION_CONDITIONS, nearnessOf } from './election.ts';
import { unsyncedText } from './explain.ts';
import { storeOf, type Entry, type Packet, type ServerState, type State } from './state.ts';
import { ballotText } from './wording.ts';

export type Field = readonly [name: string, value: string, meaning: string];

/** The playground has no snapshots or reads. */
type ShownBody = Exclude<
  Packet['body'],
  { kind: 'snapshotOffer' | 'readRequest' | 'readConfirmation' }
>;
type FieldOf<Body> = Body extends unknown ? Exclude<keyof Body, 'kind'> : never;

const MEANINGS: Readonly<Record<FieldOf<ShownBody>, string>> = {
  ballot: 'The attempt to lead that this message belongs to, as attempt@server.',
  promise: 'The highest ballot that the sender has promised to follow.',
  acceptedRound: 'The ballot of the last leader whose log the sender accepted.',
  acceptedIdx: 'The length of the sender’s log.',
  decidedIdx: 'How many entries the sender knows to be final.',
  decidedRound: 'These entries were decided in this ballot, or in a lower one.',
  firstIdx: 'The position in the log at which the entries belong, counted from 0.',
  fromIdx: 'The position of the first entry that the sender asks for.',
  entries: 'The writes that this message carries.',
  suffix: 'The part of the sender’s log that the new leader may lack.',
  heartbeatRound: 'The number that matches a reply to its request.',
  progress: 'The state of the sender’s log, if the sender leads.',
  followed: 'The ballot of the leader that the sender follows.',
  isHappy: 'Whether the sender has a leader that reaches a majority.',
  accepted: 'The sender’s last Accepted, in case that message was lost.',
};

const OTHER_BALLOTS: Partial<Record<Packet['body']['kind'], string>> = {
  heartbeatReply: 'The sender’s own last attempt to lead.',
  prepareRequest: 'Only the leader of this ballot, or of a higher one, should answer.',
};

export function fieldsOfPacket({ body: { kind, ...fields } }: Packet): Field[] {
  return Object.entries(fields).map(([name, value]) => {
    const special = name === 'ballot' ? OTHER_BALLOTS[kind] : undefined;
    return [name, valueText(value), special ?? MEANINGS[name as keyof typeof MEANINGS]];
  });
}

export function fieldsOfServer(server: ServerState, state: State): Field[] {
  const { role, promise, acceptedRound, log, decidedIdx, disk } = server;
  const { metCount, text } = nearnessOf(server, state);
  const unsynced = unsyncedText(server);
  const store =
    role === 'crashed' ? [] : [...storeOf(server)].map(([key, value]) => ({ key, value }));
  return [
    ['election', `${metCount} of ${ELECTION_CONDITIONS} conditions`, text],
    ['promise', ballotText(promise), 'It rejects every lower ballot.'],
    [
      'acceptedRound',
      ballotText(acceptedRound),
      'The ballot of the last leader whose log it accepted.',
    ],
    ['log', valueText(log), 'The entries that it has accepted, in order.'],
    ['decidedIdx', String(decidedIdx), 'How many of them it knows to be final.'],
    ['store', valueText(store), 'The result of the decided entries.'],
    [
      'disk',
      disk,
      unsynced === '' ? 'Its ballots and its log are durable.' : `A crash would lose ${unsynced}.`,
    ],
  ];
}

function valueText(value: unknown): string {
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (typeof value !== 'object' || value === null) return 'none';
  if (Array.isArray(value))
    return `[${value.map((entry: Entry) => `${entry.key}=${entry.value}`).join(', ')}]`;
  if ('n' in value) return ballotText(value as Ballot);
  return Object.entries(value)
    .map(([name, inner]) => `${name} ${valueText(inner)}`)
    .join(', ');
}
