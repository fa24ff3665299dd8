/**
 * Copies the messages that pass between a program and the protocol. An incoming message has not
 * been validated yet, so it may have any shape. Its copy is as malformed as it is, except that
 * a null outside the entries counts as a missing field, because MessagePack turns undefined into null.
 */

import type { Message, MessageBody } from '../omnipaxos/model/messages.ts';
import type { Ballot } from '../omnipaxos/model/ballot.ts';
import { isPlainData } from '../storage/format/copy-value.ts';

export type Copy<T> = (entry: T) => T;

/** The deepest object in a message is `message.body.progress.ballot`. */
const MESSAGE_DEPTH = 4;
/** Copying fewer entries than this is cheaper than deferring the copy. */
const MIN_DEFERRED_ENTRIES = 32;

/** How a server copies the entries of messages. */
export interface EntryCopying<T> {
  readonly copyEntry: Copy<T>;
  /** Whether the server may share entries with other servers in this process that also may. */
  readonly canShare: boolean;
}

type Direction = 'incoming' | 'outgoing';

/** Returns anything but an array unchanged, for the protocol to reject. */
export function copyEntries<T>(entries: readonly T[], copyEntry: Copy<T>): readonly T[] {
  const isArray: boolean = Array.isArray(entries);
  if (!isArray) return entries;
  const copies = new Array<T>(entries.length);
  for (let at = 0; at < copies.length; at++) copies[at] = copyEntry(entries[at] as T);
  return copies;
}

export function copyMessage<T>(
  message: Message<T>,
  copying: EntryCopying<T>,
  direction: Direction,
): Message<T> {
  const body = copyAcceptDecide((message as Message<T> | undefined)?.body, copying, direction);
  if (body !== undefined) {
    const { configurationId, from, to } = message;
    return { configurationId, from, to, body };
  }
  return copyPart(message, copying.copyEntry, MESSAGE_DEPTH) as Message<T>;
}

/** The protocol creates each Accepted and Decide for one message, and shares only its ballot. */
export function detachBallot(body: { ballot: Ballot }): void {
  body.ballot = copyBallot(body.ballot)!;
}

/**
 * Copies an AcceptDecide several times faster than `copyPart`. Returns undefined for other kinds, and
 * for a body that lacks its `ballot`.
 */
function copyAcceptDecide<T>(
  body: MessageBody<T> | undefined,
  { copyEntry, canShare }: EntryCopying<T>,
  direction: Direction,
): MessageBody<T> | undefined {
  if (body?.kind !== 'acceptDecide') return undefined;
  const { kind, firstIdx, decidedIdx } = body;
  const ballot = copyBallot(body.ballot);
  if (ballot === undefined) return undefined;
  const isDeferred =
    canShare && direction === 'outgoing' && body.entries.length >= MIN_DEFERRED_ENTRIES;
  const shared = canShare && direction === 'incoming' ? unreadEntries(body) : undefined;
  const entries = isDeferred ? body.entries : (shared ?? copyEntries(body.entries, copyEntry));
  const copy = { kind, ballot, firstIdx, entries, decidedIdx };
  if (isDeferred) deferCopy(copy, copyEntry);
  return copy;
}

function deferCopy<T>(body: { readonly entries: readonly T[] }, copyEntry: Copy<T>): void {
  copyOnRead(body, (entries) => copyEntries(entries, copyEntry));
}

function copyBallot(ballot: Ballot | null | undefined): Ballot | undefined {
  if (typeof ballot !== 'object' || ballot === null) return undefined;
  const { configurationId, n, priority, pid } = ballot;
  return { configurationId, n, priority, pid };
}

function copyPart<T>(part: unknown, copyEntry: Copy<T>, depth: number): unknown {
  if (depth === 0 || typeof part !== 'object' || part === null || Array.isArray(part)) return part;
  const copy: Record<string, unknown> = isPlainData(part) ? { ...part } : fieldsOfInstance(part);
  for (const name of Object.keys(copy)) {
    const field = copy[name];
    if (field === null) copy[name] = undefined;
    else if (name === 'entries') copy[name] = copyEntries(field as T[], copyEntry);
    else if (name === 'places' && Array.isArray(field))
      copy[name] = field.map((place) => copyPart(place, copyEntry, 1));
    else if (typeof field === 'object') copy[name] = copyPart(field, copyEntry, depth - 1);
  }
  return copy;
}

/**
 * Collects own and inherited fields, because a program's decoder may return class instances with
 * getters or default values on their prototypes.
 */
function fieldsOfInstance(instance: object): Record<string, unknown> {
  const names: string[] = [];
  let holder: object | null = instance;
  for (; holder !== null && holder !== Object.prototype; holder = Reflect.getPrototypeOf(holder)) {
    names.push(...Object.getOwnPropertyNames(holder));
  }
  return Object.fromEntries(names.map((name) => [name, Reflect.get(instance, name)]));
}

interface WithEntries<T> {
  readonly entries: readonly T[];
}

interface Unread {
  readonly entries: readonly unknown[];
  readonly get: () => unknown;
}

/**
 * The outgoing messages whose entries are copied only when the program reads them.
 *
 * If a program passes such a message to another server in the same process without reading or
 * replacing its entries, it cannot have a reference to them. The receiver then shares them with the
 * sender, which is safe because no server changes an entry.
 */
const UNREAD = new WeakMap<object, Unread>();

/**
 * Turns `body.entries` into an accessor that copies the entries on first use. The accessor is an
 * own, enumerable property, so JSON, `structuredClone` and object spread all see the copy.
 */
function copyOnRead<T>(body: WithEntries<T>, copy: (entries: readonly T[]) => readonly T[]): void {
  let { entries } = body;
  const set = (given: readonly T[]): void => {
    entries = given;
    UNREAD.delete(body);
  };
  const get = (): readonly T[] => {
    if (UNREAD.has(body)) set(copy(entries));
    return entries;
  };
  UNREAD.set(body, { entries, get });
  Object.defineProperty(body, 'entries', { get, set });
}

/**
 * Returns the sender's own entries if `body` went through `copyOnRead` and the program has not read,
 * assigned, redefined or deleted them since. The caller must not change or expose them.
 */
function unreadEntries<T>(body: WithEntries<T>): readonly T[] | undefined {
  const unread = UNREAD.get(body);
  if (unread === undefined) return undefined;
  const isIntact = Reflect.getOwnPropertyDescriptor(body, 'entries')?.get === unread.get;
  return isIntact ? (unread.entries as readonly T[]) : undefined;
}
