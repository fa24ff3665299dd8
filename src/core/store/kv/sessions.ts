/**
 * The session table, which executes each (session, sequence) at most once while the session exists
 * (K1, C2). A client registers a session, and then numbers its writes in sequence, so that a retry
 * can be recognised.
 *
 * The table is replicated state, so every rule here depends on the log alone (C3). A session's id
 * is the log index of its registration. When the table is full, it evicts the session whose last
 * executed request or registration is the oldest. A duplicate executes nothing, so it does not
 * affect that order.
 */

import { assert } from '../../base/assert.ts';
import { valueMemoryBytes } from './model/heap-size.ts';
import { replySizeBytes, type CommandReply } from './operations/replies.ts';

export interface Session {
  readonly id: number;
  /**
   * The random id (nonce) that the client sent with the registration, as returned by `nonceKey`.
   */
  readonly nonce: string;
  /** The sequence number of the last executed request, or 0 before the first. */
  lastSequence: number;
  lastReply: CommandReply | undefined;
  /** The log index of the session's last executed request, or else of its registration. */
  lastCommittedIdx: number;
}

export type SessionVerdict =
  | { readonly kind: 'execute'; readonly session: Session }
  | { readonly kind: 'answered'; readonly reply: CommandReply };

const STALE: CommandReply = { kind: 'stale' };
const GAP: CommandReply = { kind: 'gap' };
const EXPIRED: CommandReply = { kind: 'sessionExpired' };

export class SessionTable {
  readonly #limit: number;
  /** The sessions in order of registration, which is also the order of their ids. */
  readonly #byId = new Map<number, Session>();
  readonly #byNonce = new Map<string, Session>();
  #replyBytes = 0;
  /**
   * The sum of `replySizeBytes`. Unlike the memory estimate `#replyBytes`, it decides evictions, so
   * it must be equal on all nodes.
   */
  #storedBytes = 0;
  /** The `replySizeBytes` of each session where it is not 0, because measuring text takes a pass. */
  readonly #replySizes = new Map<Session, number>();
  /**
   * Candidates for eviction, the oldest last, each with its `lastCommittedIdx` when it was listed.
   */
  #oldest: (readonly [Session, number])[] = [];

  constructor(limit: number) {
    assert(Number.isSafeInteger(limit) && limit >= 1, 'the session limit is at least 1');
    this.#limit = limit;
  }

  get size(): number {
    return this.#byId.size;
  }

  get limit(): number {
    return this.#limit;
  }

  /** The memory for the values in stored replies. */
  get replyBytes(): number {
    return this.#replyBytes;
  }

  /** The size of the stored replies, as `limitReplies` counts it. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** Creates a session. A repeated registration returns the session that the first created (K1). */
  register(nonce: string, index: number): CommandReply {
    const known = this.#byNonce.get(nonce);
    if (known !== undefined) return { kind: 'registered', sessionId: known.id };
    if (this.#byId.size >= this.#limit) this.#evict();
    const session: Session = {
      id: index,
      nonce,
      lastSequence: 0,
      lastReply: undefined,
      lastCommittedIdx: index,
    };
    this.#byId.set(index, session);
    this.#byNonce.set(nonce, session);
    return { kind: 'registered', sessionId: index };
  }

  /**
   * Decides what to do with a request. Call this only while applying the request's log entry,
   * because before that the state may lack earlier entries of the session (C2).
   *
   * | session | sequence    | result           |
   * |---------|-------------|------------------|
   * | unknown | any         | sessionExpired   |
   * | exists  | last + 1    | execute          |
   * | exists  | last, > 0   | the stored reply |
   * | exists  | below last  | stale            |
   * | exists  | higher      | gap              |
   */
  classify(sessionId: number, sequence: number): SessionVerdict {
    const session = this.#byId.get(sessionId);
    if (session === undefined) return { kind: 'answered', reply: EXPIRED };
    if (sequence === session.lastSequence + 1) return { kind: 'execute', session };
    if (sequence > session.lastSequence) return { kind: 'answered', reply: GAP };
    if (sequence === session.lastSequence && session.lastReply !== undefined) {
      return { kind: 'answered', reply: session.lastReply };
    }
    return { kind: 'answered', reply: STALE };
  }

  executed(session: Session, reply: CommandReply, index: number): void {
    assert(index > session.lastCommittedIdx, 'a session is committed in log order');
    session.lastSequence += 1;
    // Usually no stored reply contains a value, so both sums are 0, and the old reply then need not
    // be fetched from memory.
    const isPlain = reply.kind === 'executed' && reply.reply.kind === 'stored';
    if (isPlain && this.#replyBytes + this.#storedBytes === 0) session.lastReply = reply;
    else this.#replaceReply(session, reply);
    session.lastCommittedIdx = index;
  }

  /** Ends a session, so that its later requests get `sessionExpired`. */
  end(session: Session): void {
    this.#remove(session);
  }

  /**
   * Returns the stored reply if this is the session's last request. Undefined does not mean that
   * the request is new.
   */
  findReply(sessionId: number, sequence: number): CommandReply | undefined {
    const session = this.#byId.get(sessionId);
    return session?.lastSequence === sequence ? session.lastReply : undefined;
  }

  nonceOf(sessionId: number): string | undefined {
    return this.#byId.get(sessionId)?.nonce;
  }

  /** The sessions in order of id, which is the same on all nodes. */
  sessions(): Iterable<Session> {
    return this.#byId.values();
  }

  /** Adds sessions from a snapshot, in order of id. The table takes ownership of the objects. */
  load(sessions: readonly Session[]): void {
    for (const session of sessions) {
      const { lastReply } = session;
      session.lastReply = undefined;
      this.#replaceReply(session, lastReply);
      this.#byId.set(session.id, session);
      this.#byNonce.set(session.nonce, session);
    }
  }

  /**
   * Evicts the oldest sessions whose reply has a variable size, such as a value, until all replies
   * fit into `maxBytes`.
   */
  limitReplies(maxBytes: number): void {
    if (this.#storedBytes <= maxBytes) return;
    const large = [...this.#replySizes.keys()].sort(newestFirst);
    while (this.#storedBytes > maxBytes) this.#remove(large.pop()!);
  }

  /**
   * Evicts the oldest session. A log entry belongs to one session at most, so all nodes agree on
   * the oldest (C3). A session that was used or registered after the candidates were listed is
   * newer than all of them, so one sort serves many evictions.
   */
  #evict(): void {
    for (;;) {
      if (this.#oldest.length === 0) {
        const sessions = [...this.#byId.values()].sort(newestFirst);
        this.#oldest = sessions.map((session) => [session, session.lastCommittedIdx]);
      }
      const [session, listedIdx] = this.#oldest.pop()!;
      if (session.lastCommittedIdx !== listedIdx || !this.#byId.has(session.id)) continue;
      this.#remove(session);
      return;
    }
  }

  /** Stores the reply and counts its size instead of that of the last one. */
  #replaceReply(session: Session, reply: CommandReply | undefined): void {
    const oldBytes = this.#replySizes.get(session) ?? 0;
    const sizeBytes = replySizeBytes(reply);
    // Deleting and adding a key for every reply would make the Map rehash all the time.
    if (sizeBytes > 0 && sizeBytes !== oldBytes) this.#replySizes.set(session, sizeBytes);
    else if (sizeBytes === 0 && oldBytes > 0) this.#replySizes.delete(session);
    this.#storedBytes += sizeBytes - oldBytes;
    this.#replyBytes +=
      replyMemoryBytes(reply, sizeBytes) - replyMemoryBytes(session.lastReply, oldBytes);
    session.lastReply = reply;
  }

  #remove(session: Session): void {
    // The list of candidates may still refer to the session, which must not keep its reply alive.
    this.#replaceReply(session, undefined);
    this.#byId.delete(session.id);
    this.#byNonce.delete(session.nonce);
  }
}

function newestFirst(a: Session, b: Session): number {
  return b.lastCommittedIdx - a.lastCommittedIdx;
}

function replyMemoryBytes(reply: CommandReply | undefined, sizeBytes: number): number {
  if (reply?.kind !== 'executed') return 0;
  // A string takes at most twice its UTF-8 size.
  if (reply.reply.kind !== 'conditionFailed') return 2 * sizeBytes;
  return reply.reply.actual === undefined ? 0 : valueMemoryBytes(reply.reply.actual.value);
}
