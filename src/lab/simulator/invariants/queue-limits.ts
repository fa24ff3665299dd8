/** Checks that queues and messages stay within the bounds in limits.ts (invariant 12, R1). */

import {
  MAX_CHUNK_BYTES,
  MAX_TRANSFER_BYTES,
  MAX_UNDECIDED_BYTES,
  MAX_WAITING_REQUESTS,
} from '../../../core/base/limits.ts';
import type { MessageBody } from '../../../core/log/omnipaxos/model/messages.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { ObservedNode } from './observed-node.ts';

export interface Queues {
  /** The encoded size of the entries after the decided index. */
  readonly undecidedBytes: number;
  readonly sessionLimit: number;
}

export function checkQueues(node: ObservedNode, queues: Queues): void {
  const { pid, replica, stateMachine, consensus } = node;
  mustFit(pid, 'pending proposals', replica.pendingCount, MAX_WAITING_REQUESTS);
  mustFit(pid, 'sessions', stateMachine.sessionCount, queues.sessionLimit);
  // The limit binds only the leader (R2). A follower may hold more that is already decided.
  if (queues.undecidedBytes <= MAX_UNDECIDED_BYTES) return;
  if (consensus.getCurrentLeader()?.pid !== pid) return;
  mustFit(pid, 'undecided bytes', queues.undecidedBytes, MAX_UNDECIDED_BYTES);
}

/**
 * A message with a single entry may have any size. The undecided suffix is always sent in one
 * message (L1), so Promise and AcceptSync have its limit.
 */
export function checkMessageSize(pid: number, body: MessageBody<Uint8Array>): void {
  switch (body.kind) {
    case 'promise':
      mustFit(pid, 'bytes of a Promise', sizeOf(body.suffix.entries), MAX_UNDECIDED_BYTES);
      break;
    case 'acceptSync':
      mustFit(pid, 'bytes of an AcceptSync', sizeOf(body.entries), MAX_UNDECIDED_BYTES);
      break;
    case 'acceptDecide':
      mustFit(pid, `bytes of ${body.kind}`, sizeOf(body.entries), MAX_CHUNK_BYTES);
      break;
    case 'decidedEntries':
      mustFit(pid, `bytes of ${body.kind}`, sizeOf(body.entries), MAX_TRANSFER_BYTES);
      break;
    case 'proposalForward':
      mustFit(pid, 'bytes of a forward', sizeOf(body.entries), MAX_UNDECIDED_BYTES);
      break;
    default:
      break;
  }
}

function sizeOf(entries: readonly Uint8Array[]): number {
  if (entries.length < 2) return 0;
  let bytes = 0;
  for (const entry of entries) bytes += entry.length;
  return bytes;
}

function mustFit(pid: number, what: string, count: number, limit: number): void {
  if (count <= limit) return;
  throw new InvariantViolation(12, `node ${pid} holds ${count} ${what}, the limit is ${limit}`);
}
