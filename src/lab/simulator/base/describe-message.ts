/** Formats a protocol message or a client frame as one line of the trace. */

import { formatBallot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { LogSlice, Message } from '../../../core/log/omnipaxos/model/messages.ts';
import type {
  ClientRequest,
  ClientRequestBody,
  ServerReply,
  ServerReplyBody,
} from '../../../core/store/wire/index.ts';

export function describeMessage<T>({ body }: Message<T>, ballotText = formatBallot): string {
  switch (body.kind) {
    case 'prepare':
      return (
        `Prepare ${ballotText(body.ballot)}, accepted ${body.acceptedIdx} in ` +
        `${ballotText(body.acceptedRound)}, decided ${body.decidedIdx}`
      );
    case 'promise':
      return (
        `Promise ${ballotText(body.ballot)}, accepted ${body.acceptedIdx} in ` +
        `${ballotText(body.acceptedRound)}, decided ${body.decidedIdx}, suffix ${range(body.suffix)}`
      );
    case 'prepareRequest':
      return `PrepareRequest from ${ballotText(body.ballot)}`;
    case 'acceptSync':
      return `AcceptSync ${ballotText(body.ballot)} ${range(body)}, decided ${body.decidedIdx}`;
    case 'acceptDecide':
      return `AcceptDecide ${ballotText(body.ballot)} ${range(body)}, decided ${body.decidedIdx}`;
    case 'decide':
      return `Decide ${ballotText(body.ballot)}, decided ${body.decidedIdx}`;
    case 'accepted':
      return `Accepted ${ballotText(body.ballot)}, ${body.acceptedIdx}`;
    case 'notAccepted':
      return `NotAccepted, promised ${ballotText(body.promise)}`;
    case 'proposalForward':
      return `ProposalForward, ${body.entries.length} entries`;
    case 'decidedRequest':
      return `DecidedRequest from ${body.fromIdx}`;
    case 'decidedEntries':
      return `DecidedEntries ${range(body)} of ${body.decidedIdx}, round ${ballotText(body.decidedRound)}`;
    case 'snapshotOffer':
      return `SnapshotOffer of ${body.snapshot.snapshotIdx}, decided ${body.decidedIdx}`;
    case 'readRequest':
      return `ReadRequest ${ballotText(body.ballot)}, round ${body.readRound}`;
    case 'readConfirmation':
      return `ReadConfirmation ${ballotText(body.ballot)}, round ${body.readRound}`;
    case 'handOver':
      return `HandOver ${ballotText(body.ballot)}, accepted ${body.acceptedIdx}`;
    case 'heartbeatRequest':
      return `HeartbeatRequest ${body.heartbeatRound}, decided ${body.decidedIdx}`;
    case 'heartbeatReply':
      return (
        `HeartbeatReply ${body.heartbeatRound}, ballot ${ballotText(body.ballot)}, follows ` +
        `${ballotText(body.followed)}, ${body.isHappy ? 'happy' : 'unhappy'}`
      );
  }
}

function range<T>({ firstIdx, entries }: LogSlice<T>): string {
  return `[${firstIdx}, ${firstIdx + entries.length})`;
}

export function describeClientFrame({ id, body }: ClientRequest | ServerReply): string {
  return `#${id} ${describeContent(body)}`;
}

function describeContent(body: ClientRequestBody | ServerReplyBody): string {
  switch (body.kind) {
    case 'execute': {
      const { command } = body;
      if (command.kind === 'register') return 'Register';
      const { kind } = command.operation;
      if (command.kind === 'oneShot') return `OneShot from ${command.floorIdx}, ${kind}`;
      return `Request ${command.sequence} of session ${command.sessionId}, ${kind}`;
    }
    case 'get':
      return `Get ${body.key}`;
    case 'executed': {
      const { reply } = body;
      return reply.kind === 'executed' ? reply.reply.kind : reply.kind;
    }
    case 'refused':
      return `refused ${body.code}, leader ${body.leader}`;
    default:
      return body.kind;
  }
}
