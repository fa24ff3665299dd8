/**
 * Validates the shape of an incoming message, for applications whose network does not.
 *
 * A message that passes cannot make a handler fail because of its shape. The table covers every
 * kind and field, and the compiler reports a missing one.
 */

import { isObject } from '../../../base/json.ts';
import { MAX_PID } from '../../../base/limits.ts';
import type { Ballot, ConfigurationId } from './ballot.ts';
import type {
  Accepted,
  LeaderProgress,
  LogSlice,
  Message,
  MessageBody,
  SnapshotInfo,
} from './messages.ts';

/** Throws if one of the entries cannot be stored. */
type EntriesCheck = (entries: readonly never[]) => void;

interface Scope {
  readonly configurationId: ConfigurationId;
  readonly checkEntries: EntriesCheck;
}

/** Returns the path of the first invalid field, '' if the value itself is invalid, or undefined. */
export type Check = (value: unknown, scope: Scope) => string | undefined;
export type Shape<Value> = { readonly [Field in keyof Required<Omit<Value, 'kind'>>]: Check };
type Shapes = {
  readonly [Kind in MessageBody<unknown>['kind']]: Shape<
    Extract<MessageBody<unknown>, { readonly kind: Kind }>
  >;
};

const ITSELF = '';

export const count: Check = (value) => (isCount(value) ? undefined : ITSELF);
export const pid: Check = (value) => (isPid(value) ? undefined : ITSELF);
export const flag: Check = (value) => (typeof value === 'boolean' ? undefined : ITSELF);

/** Rejects a ballot of a later configuration, which would beat every ballot of this one (E1). */
const ballotConfiguration: Check = (value, { configurationId }) =>
  isCount(value) && value <= configurationId ? undefined : ITSELF;

/**
 * A promised or decided ballot may belong to a configuration that the sender has not entered (M10).
 */
export const laterBallot = inside<Ballot>({
  configurationId: count,
  n: count,
  priority: count,
  pid,
});

const ballot = inside<Ballot>({
  configurationId: ballotConfiguration,
  n: count,
  priority: count,
  pid,
});

const entries: Check = (value, { checkEntries }) => {
  if (!Array.isArray(value)) return ITSELF;
  if (canStore(value, checkEntries)) return undefined;
  const at = value.findIndex((entry) => !canStore([entry], checkEntries));
  return at < 0 ? ITSELF : String(at);
};

const SLICE = { firstIdx: count, entries };

const SHAPES: Shapes = {
  prepare: { ballot, acceptedRound: ballot, decidedIdx: count, acceptedIdx: count },
  promise: {
    ballot,
    acceptedRound: ballot,
    decidedIdx: count,
    acceptedIdx: count,
    suffix: inside<LogSlice<unknown>>(SLICE),
  },
  prepareRequest: { ballot: laterBallot },
  acceptSync: { ballot, decidedIdx: count, ...SLICE },
  acceptDecide: { ballot, decidedIdx: count, ...SLICE },
  decide: { ballot, decidedIdx: count },
  accepted: { ballot, acceptedIdx: count },
  notAccepted: { promise: laterBallot },
  proposalForward: { entries },
  decidedRequest: { fromIdx: count },
  decidedEntries: { decidedIdx: count, decidedRound: laterBallot, ...SLICE },
  snapshotOffer: {
    snapshot: inside<SnapshotInfo>({
      snapshotIdx: count,
      layout: count,
      digest: count,
      chunkCount: count,
      sizeBytes: count,
    }),
    isAnswer: flag,
    decidedIdx: count,
    decidedRound: laterBallot,
  },
  readRequest: { ballot, readRound: count },
  readConfirmation: { ballot, readRound: count },
  handOver: { ballot, acceptedIdx: count },
  heartbeatRequest: {
    heartbeatRound: count,
    decidedIdx: count,
    progress: optional(inside<LeaderProgress>({ ballot, acceptedIdx: count, decidedIdx: count })),
  },
  heartbeatReply: {
    heartbeatRound: count,
    ballot,
    followed: laterBallot,
    isHappy: flag,
    accepted: optional(inside<Omit<Accepted, 'kind'>>({ ballot, acceptedIdx: count })),
  },
};

/** Returns a function like `malformedField` for the kinds of message in `shapes`. */
export function messageCheck(
  shapes: Readonly<Record<string, Readonly<Record<string, Check>>>>,
): typeof malformedField {
  const bodies = new Map<unknown, Check>(
    Object.entries(shapes).map(([kind, shape]) => [
      kind,
      inside<Readonly<Record<string, unknown>>>(shape),
    ]),
  );
  const checkMessage = inside<Omit<Message<unknown>, 'header' | 'summary' | 'isFounded'>>({
    configurationId: count,
    from: pid,
    to: pid,
    body: (value, scope) => {
      const check = isObject(value) ? bodies.get(value.kind) : undefined;
      return check === undefined ? 'kind' : check(value, scope);
    },
  });
  return (message, checkEntries) => {
    const configurationId = isObject(message) ? (message.configurationId as number) : 0;
    const path = checkMessage(message, { configurationId, checkEntries });
    return path === ITSELF ? 'the message' : path;
  };
}

const checkByTable = messageCheck(SHAPES);

/** Returns the path of the first invalid field, such as `body.ballot.pid`, or undefined if none. */
export function malformedField(message: unknown, checkEntries: EntriesCheck): string | undefined {
  if (isValidFrequentMessage(message, checkEntries)) return undefined;
  return checkByTable(message, checkEntries);
}

/**
 * Accepts the three kinds of message that every entry causes, several times faster than the table.
 * The table decides about everything else, so this must accept nothing that the table rejects.
 */
function isValidFrequentMessage(message: unknown, checkEntries: EntriesCheck): boolean {
  if (!isObject(message)) return false;
  const { configurationId, from, to, body } = message;
  if (!isCount(configurationId) || !isPid(from) || !isPid(to) || !isObject(body)) return false;
  const { kind, ballot: given } = body;
  const isBallot =
    isObject(given) &&
    isCount(given.configurationId) &&
    given.configurationId <= configurationId &&
    isCount(given.n) &&
    isCount(given.priority) &&
    isPid(given.pid);
  if (!isBallot) return false;
  if (kind === 'accepted') return isCount(body.acceptedIdx);
  if (kind === 'decide') return isCount(body.decidedIdx);
  if (kind !== 'acceptDecide' || !isCount(body.decidedIdx) || !isCount(body.firstIdx)) return false;
  return Array.isArray(body.entries) && canStore(body.entries, checkEntries);
}

function canStore(list: readonly unknown[], checkEntries: EntriesCheck): boolean {
  try {
    checkEntries(list as readonly never[]);
    return true;
  } catch {
    return false;
  }
}

/** Checks an object's fields. Paths are built only on failure. */
export function inside<Value>(shape: Shape<Value>): Check {
  const fields = Object.entries<Check>(shape);
  return (value, scope) => {
    if (!isObject(value)) return ITSELF;
    for (const [field, check] of fields) {
      const path = check(value[field], scope);
      if (path !== undefined) return path === ITSELF ? field : `${field}.${path}`;
    }
    return undefined;
  };
}

export function satisfying(isValid: (value: unknown) => boolean): Check {
  return (value) => (isValid(value) ? undefined : ITSELF);
}

export function optional(check: Check): Check {
  return (value, scope) => (value === undefined ? undefined : check(value, scope));
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function isPid(value: unknown): boolean {
  return isCount(value) && value <= MAX_PID;
}
