/**
 * The header that a server adds to its messages. The kinds of message that every entry or read causes
 * have none, so they cost nothing more.
 */

import { OmnikvError } from '../../base/errors.ts';
import type { Configuration } from '../../base/membership.ts';
import type { Ballot, LogIndex } from '../omnipaxos/model/ballot.ts';
import {
  count,
  flag,
  inside,
  laterBallot,
  optional,
  satisfying,
  type Check,
} from '../omnipaxos/model/message-check.ts';
import type { LogSummary } from '../omnipaxos/model/messages.ts';
import { configurationCheck, type ClusterMessage } from './named/control-messages.ts';

export interface Header {
  /** A random number that identifies the sender from its start until it exits. */
  readonly runId: number;
  /** The run of the receiver for which the message is meant, if the sender knows one. */
  readonly toRunId?: number | undefined;
  /** The identity of the sender's log, if its storage holds one (Z20). */
  readonly logId?: string | undefined;
  readonly configuration?: Configuration | undefined;
  /** Lets the receiver tell whether the two logs have forked (P14). */
  readonly summary?: LogSummary | undefined;
  /** In a Prepare or Promise: whether the sender has stored that the cluster is founded (Z26). */
  readonly isFounded?: boolean | undefined;
  /** Accompanies an AcceptSync and a leader's heartbeat. omnikv 0.11.0 sends none, and ignores `Forward.ballot`. */
  readonly leadership?: Leadership | undefined;
  readonly forward?: Forward | undefined;
  readonly receipt?: Receipt | undefined;
}

/** Describes the log of a ballot whose Prepare phase has ended (Z25). */
export interface Leadership {
  readonly ballot: Ballot;
  /** The length of the log that the leader adopted. Only later entries were appended in this ballot. */
  readonly adoptedIdx: LogIndex;
  /** The adopted log begins with the whole log of each ballot that this run has led from this one on. */
  readonly firstBallot: Ballot;
}

/** Numbers the entries of a ProposalForward. A run numbers all its forwarded entries from 0 (Z21). */
export interface Forward {
  readonly firstNumber: number;
  /** The sender has given up on the entries below this number, or knows that they have arrived. */
  readonly oldestNumber: number;
  /** How often the sender has gone back to its oldest entry. */
  readonly attempt: number;
  /** If set, the leader appends these entries in this ballot or never, and reports their places. */
  readonly ballot?: Ballot | undefined;
}

/** Answers a `Forward`, in a ProposalForward without entries. */
export interface Receipt {
  /** The leader has proposed all entries below this number. */
  readonly nextNumber: number;
  /** Set if the leader lacks entries that were sent in this attempt. */
  readonly failedAttempt?: number | undefined;
  /**
   * Covers the entries that came with a ballot, from the sender's `oldestNumber` on and in order. An
   * entry below `nextNumber` that has no place arrived after its ballot had ended.
   */
  readonly places?: readonly Place[] | undefined;
}

/** Consecutive entries, which the leader has appended from `firstIdx` on. Without that, it cannot store them. */
export interface Place {
  readonly firstNumber: number;
  readonly endNumber: number;
  readonly firstIdx?: LogIndex | undefined;
}

const checkPlace = inside<Place>({
  firstNumber: count,
  endNumber: count,
  firstIdx: optional(count),
});
const checkPlaces: Check = (value, scope) =>
  Array.isArray(value) && value.every((place) => checkPlace(place, scope) === undefined)
    ? undefined
    : '';

const checkHeader = optional(
  inside<Header>({
    runId: count,
    toRunId: optional(count),
    logId: optional(
      satisfying((value) => typeof value === 'string' && /^[0-9a-f]{32}$/.test(value)),
    ),
    configuration: configurationCheck,
    summary: optional(
      inside<LogSummary>({
        acceptedRound: laterBallot,
        acceptedIdx: count,
        decidedRound: laterBallot,
        decidedIdx: count,
        firstIdx: count,
        digests: satisfying((value) => Array.isArray(value) && value.every(Number.isSafeInteger)),
        seesFork: optional(flag),
      }),
    ),
    isFounded: optional(flag),
    leadership: optional(
      inside<Leadership>({ ballot: laterBallot, adoptedIdx: count, firstBallot: laterBallot }),
    ),
    forward: optional(
      inside<Forward>({
        firstNumber: count,
        oldestNumber: count,
        attempt: count,
        ballot: optional(laterBallot),
      }),
    ),
    receipt: optional(
      inside<Receipt>({
        nextNumber: count,
        failedAttempt: optional(count),
        places: optional(checkPlaces),
      }),
    ),
  }),
);

/** Returns the path of the header's first invalid field, or undefined if there is none. */
export function malformedHeaderField({ header }: ClusterMessage<unknown>): string | undefined {
  const path = checkHeader(header, { configurationId: 0, checkEntries: () => undefined });
  return path === undefined ? undefined : `header${path && '.'}${path}`;
}

/** The message must be of an infrequent kind, and have passed `malformedHeaderField`. */
export function headerOf({ header, from }: ClusterMessage<unknown>): Header {
  if (header !== undefined) return header as Header;
  throw new OmnikvError('OMNIKV_INVALID_INPUT', `a message of server ${from} has no header`, {
    suggestions: [
      'Send each message whole. A serialiser of your own must carry the field header.',
      `If server ${from} runs omnikv 0.10.0 or earlier, upgrade all servers to 0.11.0 first.`,
    ],
  });
}

export function isFrequent(kind: unknown): boolean {
  return (
    kind === 'acceptDecide' ||
    kind === 'accepted' ||
    kind === 'decide' ||
    kind === 'readRequest' ||
    kind === 'readConfirmation'
  );
}

/** The ballot that the sender leads, for the kinds of message that show it to be in the Accept phase. */
export function acceptingBallot({ body }: ClusterMessage<unknown>): Ballot | undefined {
  if (body.kind === 'heartbeatRequest') return body.progress?.ballot;
  return body.kind === 'acceptSync' ? body.ballot : undefined;
}
