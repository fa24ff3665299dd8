/** What a command becomes before it is executed. */

import { assertRule } from '../../../../core/base/assert.ts';
import { type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { unitBytes, type Unit } from '../../engine/batch/batch.ts';
import { encodeError, encodeReply } from '../model/encode-reply.ts';
import {
  Encoded,
  NO_REPLY,
  type Answer,
  type Caller,
  type ConnectionCommand,
} from '../model/connection.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { isUnknownOutcome, replyOfFailure } from '../requests/failures.ts';
import type { Bodies } from './script-bodies.ts';
import type { Transaction } from './transaction.ts';

/** The RESP bytes of a reply, now or later. */
export type Outcome = ByteString | Promise<ByteString>;

/** A unit for the leader, which can share a run with the units and known replies around it. */
export class UnitPlan {
  unit: Unit;
  isRead: boolean;
  readonly kind = 'unit';
  sizeBytes: number;
  /** Whether the next command may be planned only when this one has its reply. */
  isLast = false;
  mayBlock = false;
  /** Whether its reads count, if the connection has client tracking on. */
  isTracked = false;
  bodies: Bodies | undefined;
  /** The transaction of a WATCH. */
  watchesFor: Transaction<unknown> | undefined;
  /** The transaction of an EXEC that follows a WATCH. The unit gets its watches when it joins a run. */
  executes: Transaction<unknown> | undefined;
  /** Builds the reply to EXEC from those of the unit's commands. */
  finish: ((replies: readonly ByteString[]) => Outcome) | undefined;

  constructor(unit: Unit, isRead: boolean) {
    this.unit = unit;
    this.isRead = isRead;
    this.sizeBytes = unitBytes(unit);
  }
}

/** Runs in the gateway, while no other command of its connection runs. */
export interface Task {
  readonly kind: 'task';
  /** See `ConnectionCommand.onArrival`. A task may be planned before the commands ahead of it have run. */
  readonly onArrival?: () => void;
  /** Replaces `run` while the units ahead of the task are collected. See `ConnectionCommand.mayRunAhead`. */
  readonly runAhead?: () => ByteString;
  /** A task may prepare a unit, which then runs in its place. */
  run(): ByteString | Promise<ByteString | UnitPlan>;
}

/** A string is a reply that is known in advance. */
export type Plan = ByteString | UnitPlan | Task;

/** Executes a command of the gateway, and turns its failure into an error reply. */
export function runLocally<C extends Caller>(
  command: ConnectionCommand<C>,
  args: Arguments,
  connection: C,
): Outcome {
  const encode = (answer: Answer): ByteString => {
    if (answer instanceof Encoded) return answer.bytes;
    return answer === NO_REPLY ? '' : encodeReply(answer, connection.protocol);
  };
  try {
    const answer = command.run(args, connection);
    return answer instanceof Promise ? answer.then(encode, encodeFailedRead) : encode(answer);
  } catch (error) {
    return encodeFailedRead(error);
  }
}

export function encodeFailedRead(error: unknown): ByteString {
  return encodeError(replyOfFailure(error, { isRead: true }).text);
}

/** The reply to a unit whose last request certainly had no effect. */
export function encodeFailure(error: unknown, plan: UnitPlan): ByteString {
  assertRule(plan.isRead || !isUnknownOutcome(error), 'G5', 'an unknown outcome becomes an error');
  return encodeError(replyOfFailure(error, plan).text);
}

/** The reply to a unit that changed nothing because of a limit or a missing right. */
export function encodeDiscarded(
  { isTransaction }: Pick<Unit, 'isTransaction'>,
  error: ByteString,
): ByteString {
  if (!isTransaction || !error.startsWith('ERR ')) return encodeError(error);
  return encodeAborted(error.slice('ERR '.length));
}

export function encodeAborted(reason: ByteString): ByteString {
  return encodeError(`EXECABORT Transaction discarded because of: ${reason}`);
}
