/** How the page names ballots, entries and messages. */

import { compareBallots, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import { describeMessage } from '../../simulator/base/describe-message.ts';
import type { Entry, Packet, ServerState, State } from './state.ts';

const LIST = new Intl.ListFormat('en-GB');
const MAX_NAMED_ENTRIES = 3;

export function listText(items: readonly (string | number)[]): string {
  return LIST.format(items.map(String));
}

/** Returns "server 2" or "servers 2 and 3". */
export function named(noun: string, names: readonly (string | number)[]): string {
  return `${noun}${names.length === 1 ? '' : 's'} ${listText(names)}`;
}

/** The configuration and the priority never change here, so they are left out. */
export function ballotText({ n, pid }: Ballot): string {
  return n === 0 ? 'none' : `${n}@${pid}`;
}

export function entriesText(entries: readonly Entry[]): string {
  if (entries.length > MAX_NAMED_ENTRIES) return countText(entries.length);
  return listText(entries.map(({ key, value }) => `${key}=${value}`));
}

export function countText(count: number): string {
  return count === 1 ? '1 entry' : `${count} entries`;
}

/** A leader may not know that a majority has promised a higher ballot, but the page does. */
export function roleText({ role, promise }: ServerState, { servers }: State): string {
  const higher = servers.filter((other) => compareBallots(other.promise, promise) > 0);
  return role === 'leader' && higher.length > servers.length / 2 ? 'old leader' : role;
}

export function kindText({ body: { kind } }: Packet): string {
  return kind.charAt(0).toUpperCase() + kind.slice(1);
}

/** The fields of a message, as in the simulator's trace. */
export function fieldsText(packet: Packet): string {
  return describeMessage(packet, ballotText).replace(/^\w+,? /, '');
}

/** The same fields as the sender would say them. */
export function meaningText({ body }: Packet): string {
  switch (body.kind) {
    case 'prepare':
      return `Will you follow my ballot ${ballotText(body.ballot)}? What is in your log?`;
    case 'promise': {
      const news = entriesText(body.suffix.entries);
      const log = `My log has ${news || 'no entries'} for you`;
      return `I will reject every ballot below ${ballotText(body.ballot)}. ${log}.`;
    }
    case 'prepareRequest':
      return 'If you lead, send me a Prepare.';
    case 'acceptSync':
      return `Start from my log: cut yours to ${countText(body.firstIdx)}, and add ${entriesText(body.entries) || 'what I send next'}.`;
    case 'acceptDecide':
      return `Add ${entriesText(body.entries) || 'nothing'} to your log.`;
    case 'accepted':
      return `I have accepted your log, with ${countText(body.acceptedIdx)}, and synced it.`;
    case 'decide':
      return `The first ${body.decidedIdx === 1 ? 'entry is' : `${body.decidedIdx} entries are`} final.`;
    case 'notAccepted':
      return `No. I have promised the higher ballot ${ballotText(body.promise)}.`;
    case 'proposalForward':
      return `You are my leader, so please propose ${entriesText(body.entries)}.`;
    case 'decidedRequest':
      return 'Send me the decided entries that I lack.';
    case 'decidedEntries':
      return `From position ${body.firstIdx} on, I have decided ${entriesText(body.entries) || 'nothing'}.`;
    case 'heartbeatRequest': {
      const claim = body.progress ? `lead ballot ${ballotText(body.progress.ballot)}, and ` : '';
      return `Are you there? I ${claim}have decided ${countText(body.decidedIdx)}.`;
    }
    case 'heartbeatReply':
      return `I am here, and I believe that I have ${body.isHappy ? 'a' : 'no'} working leader.`;
    default:
      // The playground has no snapshots, reads or hand-overs.
      return '';
  }
}
