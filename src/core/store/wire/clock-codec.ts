/**
 * The peer messages with which a new leader learns for how long the cluster was down (V12).
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     notice: 1 | ballot | log time | is serving
 *     query:  2 | query id
 *     report: 3 | 0, or 1 | ballot | log time | age | is live | cover; then the query id
 *     cover:  decided index | 0, or 1 | log time | Unix time
 */

import { bool, oneOf, optional, record, uint, type Field } from '../../base/codec/fields.ts';
import type { Ballot } from '../../log/omnipaxos/model/ballot.ts';
import { ballot } from '../../log/wire/peer-codec.ts';

/** A reading of the clock that the leader of `ballot` keeps. */
export interface LeaderReading {
  readonly ballot: Ballot;
  readonly logMs: number;
}

/** Names clock entries that are known to come from no later ballot than that of a reading (V13). */
export interface Cover {
  /** The cover includes all clock entries below this index. */
  readonly decidedIdx: number;
  /** The cover also includes this entry, which was the last undecided clock entry. */
  readonly lastEntry: { readonly logMs: number; readonly wallMs: number } | undefined;
}

/** The last reading that a node has received from a leader. */
export interface AgedReading extends LeaderReading {
  /** The time since the reading arrived, by the node's own clocks. */
  readonly ageMs: number;
  /** Whether one process has measured the age, on its monotonic clock. */
  readonly isLive: boolean;
  readonly cover: Cover;
}

export type ClockMessage =
  /** `isServing` is false while the log may still lack the time of an outage. */
  | { readonly kind: 'clockNotice'; readonly reading: LeaderReading; readonly isServing: boolean }
  /** The report repeats the id of its query, which only the query's sender can interpret. */
  | { readonly kind: 'clockQuery'; readonly queryId: number }
  | {
      readonly kind: 'clockReport';
      readonly reading: AgedReading | undefined;
      readonly queryId: number;
    };

export function isClockMessage(message: { readonly kind: string }): message is ClockMessage {
  return Object.hasOwn(CODES, message.kind);
}

const CODES = { clockNotice: 1, clockQuery: 2, clockReport: 3 };
const kind = oneOf<ClockMessage['kind']>(CODES, 'kind of clock message');

export const coverField = record<Cover>({
  decidedIdx: uint,
  lastEntry: optional(record({ logMs: uint, wallMs: uint })),
});
export const leaderReadingField = record<LeaderReading>({ ballot, logMs: uint });
const agedReading = optional(
  record<AgedReading>({ ballot, logMs: uint, ageMs: uint, isLive: bool, cover: coverField }),
);

export const clockMessageField: Field<ClockMessage> = {
  write: (writer, message) => {
    kind.write(writer, message.kind);
    if (message.kind === 'clockNotice') {
      leaderReadingField.write(writer, message.reading);
      writer.bool(message.isServing);
      return;
    }
    if (message.kind === 'clockReport') agedReading.write(writer, message.reading);
    writer.uint(message.queryId);
  },
  read: (reader) => {
    const name = kind.read(reader);
    if (name === 'clockNotice') {
      return { kind: name, reading: leaderReadingField.read(reader), isServing: reader.bool() };
    }
    const message =
      name === 'clockQuery' ? { kind: name } : { kind: name, reading: agedReading.read(reader) };
    return { ...message, queryId: reader.uint() };
  },
};
