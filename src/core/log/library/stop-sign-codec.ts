/**
 * Keeps a program's codec from altering stop signs (Z15). A server that read one as an ordinary
 * entry would stay in the old configuration, whose members could then elect a second leader.
 */

import { OmnikvError } from '../../base/errors.ts';
import { differenceOf } from '../../base/membership.ts';
import { jsonCodec, type EntryCodec } from '../storage/index.ts';
import { plainStopSigns, type StopSign, type StopSigns } from '../omnipaxos/model/stop-sign.ts';

const PLAIN = plainStopSigns<unknown>();

/**
 * `withStopSigns` stores a stop sign as this marker, the byte 1 and its JSON. An entry keeps its
 * bytes, unless they begin with the marker: then the marker and the byte 0 precede them.
 */
const MARKER = Uint8Array.from('\xffomnikv stop sign', (letter) => letter.charCodeAt(0));
const ESCAPED_ENTRY = 0;
const STOP_SIGN = 1;

/** Whether an entry is a stop sign. If you pass the option `stopSigns`, use its `of` instead. */
export function isStopSign(entry: unknown): entry is { readonly stopSign: StopSign } {
  return PLAIN.of(entry) !== undefined;
}

/**
 * Wraps a codec for your entries, so that it also carries the stop signs of `reconfigure`. Use the
 * result for the storage and for messages. It reads existing logs that `codec` has written.
 */
export function withStopSigns<T>(codec: EntryCodec<T>): EntryCodec<T> {
  const json = jsonCodec<T>();
  const mark = (tag: number, bytes: Uint8Array): Uint8Array =>
    Buffer.concat([MARKER, Uint8Array.of(tag), bytes]);
  return {
    encode(entry) {
      if (isStopSign(entry)) return mark(STOP_SIGN, json.encode(entry));
      const bytes = codec.encode(entry);
      return isMarked(bytes) ? mark(ESCAPED_ENTRY, bytes) : bytes;
    },
    decode(bytes) {
      if (!isMarked(bytes)) return codec.decode(bytes);
      const content = bytes.subarray(MARKER.length + 1);
      return (bytes[MARKER.length] === STOP_SIGN ? json : codec).decode(content);
    },
  };
}

function isMarked(bytes: Uint8Array): boolean {
  return MARKER.every((byte, at) => bytes[at] === byte);
}

/** Whether these bytes look like a stop sign from `withStopSigns`. */
export function isWrappedStopSign(bytes: Uint8Array): boolean {
  return bytes[MARKER.length] === STOP_SIGN && isMarked(bytes);
}

/** Throws unless the entry that `roundTrip` returns is still the stop sign `given`. */
export function checkStopSign<T>(
  given: StopSign,
  stopSigns: StopSigns<T>,
  roundTrip: () => T,
): void {
  let cause: unknown;
  try {
    const read = stopSigns.of(roundTrip());
    const { sinceIdx, lastPid } = given.next;
    const isInPlace = read?.ends === given.ends && read.next.sinceIdx === sinceIdx;
    if (isInPlace && read.next.lastPid === lastPid && !differenceOf(read.next, given.next)) return;
  } catch (error) {
    cause = error;
  }
  const message =
    'the codec alters or rejects the stop sign, which is the entry that changes the members';
  throw new OmnikvError('OMNIKV_INVALID_ENTRY', message, {
    suggestions: ['Use withStopSigns(codec) on all servers, for the storage and for messages.'],
    cause,
  });
}

/** The option `stopSigns` of the server that has sent a message body, for `encodeMessage`. */
export const STOP_SIGNS_OF_SENDER = new WeakMap<object, unknown>();
