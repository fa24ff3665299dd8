/**
 * The field names that OmniPaxos messages had in the release at commit 35b0596.
 *
 * Programs of that release serialise messages themselves, and their servers read the old names.
 * omnikv's public OmniPaxos library therefore sends both spellings and accepts either. omnikv's own
 * nodes use the protocol directly and never run this code.
 */

import { isObject } from '../../base/json.js';
import type { Ballot } from '../../logic/omnipaxos/model/ballot.js';
import type * as current from '../../logic/omnipaxos/model/messages.js';

/** For each kind of message, the old name of each renamed field. */
const OLD_NAMES = {
  prepare: { ballot: 'n' },
  promise: { ballot: 'n' },
  prepareRequest: { ballot: 'n' },
  acceptSync: { ballot: 'n' },
  acceptDecide: { ballot: 'n' },
  decide: { ballot: 'n' },
  accepted: { ballot: 'n' },
  handOver: { ballot: 'n' },
  readRequest: { ballot: 'n', readRound: 'round' },
  readConfirmation: { ballot: 'n', readRound: 'round' },
  heartbeatRequest: { heartbeatRound: 'round' },
  heartbeatReply: { heartbeatRound: 'round', followed: 'leader' },
} as const;

/** The parts of a heartbeat, whose `ballot` was called `n` as well. */
const HEARTBEAT_PARTS = ['progress', 'accepted'] as const;

/**
 * A field that one release requires and another omits. `any` is the only type that lets a program
 * leave the field out and also read it without a check for undefined.
 */
// eslint-disable-next-line @typescript-eslint/no-explicit-any
type OptionalField = any;

interface OldFields {
  /** @deprecated Use `ballot`. */
  readonly n?: OptionalField;
  /** @deprecated Use `heartbeatRound` or `readRound`. */
  readonly round?: OptionalField;
  /** @deprecated Use `followed`. */
  readonly leader?: OptionalField;
}

type Heartbeat = current.HeartbeatRequest | current.HeartbeatReply;

type HeartbeatWithOldFields =
  | (Omit<current.HeartbeatRequest, 'progress'> & {
      readonly progress: (current.LeaderProgress & OldFields) | undefined;
    })
  | (Omit<current.HeartbeatReply, 'accepted'> & {
      readonly accepted: (Omit<current.Accepted, 'kind'> & OldFields) | undefined;
    });

/** Every kind of message, told apart by `kind`. The deprecated fields repeat current ones. */
export type MessageBody<T> = OldFields &
  (Exclude<current.MessageBody<T>, Heartbeat> | HeartbeatWithOldFields);

/**
 * A message from one server to another. `encodeMessage` turns it into bytes. The network may lose,
 * duplicate and reorder messages, but must not change them.
 */
export interface Message<T> extends Omit<current.Message<T>, 'body'> {
  readonly body: MessageBody<T>;
}

type Renamed = typeof OLD_NAMES;

type OldPart<Part> = Part extends { readonly ballot: Ballot }
  ? Omit<Part, 'ballot'> & { readonly n: Ballot }
  : Part;

type OldBody<Body> = Body extends { readonly kind: infer Kind extends keyof Renamed }
  ? {
      readonly [
        Field in keyof Body as Field extends keyof Renamed[Kind]
          ? Renamed[Kind][Field] & string
          : Field
      ]: OldPart<Body[Field]>;
    }
  : Body;

/** A message with only the deprecated field names of release 35b0596. New code uses `Message`. */
export interface LegacyMessage<T> extends Omit<current.Message<T>, 'body'> {
  readonly body: OldBody<current.MessageBody<T>>;
}

type Fields = Record<string, unknown>;

const RENAMED_FIELDS = new Map<unknown, readonly (readonly [string, string])[]>(
  Object.entries(OLD_NAMES).map(([kind, names]) => [kind, Object.entries(names)]),
);

/**
 * Gives each renamed field both of its names, in place. If a field has both already, the current
 * name wins. A malformed message stays malformed, so that the protocol rejects it.
 */
export function addBothNames(message: unknown): void {
  const body = isObject(message) ? message.body : undefined;
  if (!isObject(body)) return;
  for (const [name, oldName] of RENAMED_FIELDS.get(body.kind) ?? []) alias(body, name, oldName);
  for (const name of HEARTBEAT_PARTS) {
    const part = body[name];
    if (isObject(part)) alias(part, 'ballot', 'n');
  }
}

function alias(fields: Fields, name: string, oldName: string): void {
  fields[name] ??= fields[oldName];
  fields[oldName] = fields[name];
}
