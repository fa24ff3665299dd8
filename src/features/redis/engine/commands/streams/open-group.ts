import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import {
  consumerEdit,
  type Group,
  type Pending,
  type StreamEdit,
} from '../../../../../core/store/kv/redis/stream/edit.ts';
import type {
  PendingFilter,
  ReadonlySpan,
} from '../../../../../core/store/kv/redis/stream/groups.ts';
import type { StreamId } from '../../../../../core/store/kv/redis/stream/id.ts';
import type { Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';
import type { Context } from '../../model/command.ts';
import { storedName } from './arguments.ts';
import { RECORD_WORK, noKeyOrGroup } from './replies.ts';

/** An edit of a pending entry searches three trees. */
const EDIT_WORK = 3 * RECORD_WORK;

/** A consumer group during one command. `stream` follows the edits that go through this object. */
export class OpenGroup {
  readonly #context: Context;
  readonly #key: ByteString;
  readonly #name: ByteString;
  #stream: Stream;

  private constructor(context: Context, key: ByteString, name: ByteString, stream: Stream) {
    this.#context = context;
    this.#key = key;
    this.#name = name;
    this.#stream = stream;
  }

  /** Returns undefined if the key or the group is missing. Throws WRONGTYPE. */
  static find(context: Context, key: ByteString, name: ByteString): OpenGroup | undefined {
    const stream = context.db.collection(key, 'stream');
    return stream?.groups.get(name) && new OpenGroup(context, key, name, stream);
  }

  /** Throws NOGROUP if the key or the group is missing. */
  static open(context: Context, key: ByteString, name: ByteString): OpenGroup {
    const group = OpenGroup.find(context, key, name);
    if (group === undefined) throw noKeyOrGroup(key, name);
    return group;
  }

  get stream(): Stream {
    return this.#stream;
  }

  get state(): Group {
    return this.#stream.groups.get(this.#name)!;
  }

  pending(filter?: PendingFilter): ReadonlySpan<Pending> {
    this.#context.charge(RECORD_WORK);
    return this.#stream.groups.pending(this.#name, filter);
  }

  pendingAt(id: StreamId): Pending | undefined {
    this.#context.charge(RECORD_WORK);
    return this.#stream.groups.pendingAt(this.#name, id);
  }

  /** Records that the group has read up to `lastId`. */
  advance(lastId: StreamId, readCount: number | undefined): void {
    this.#edit({ kind: 'groupAdvance', group: this.#name, lastId, readCount });
  }

  /** Creates the consumer, or notes that it was seen now. `isActive` says that it got an entry. */
  see(consumer: ByteString, { isActive }: { readonly isActive: boolean }): void {
    const group = this.#name;
    const seenMs = Math.floor(this.#context.wallMs);
    const old = this.#stream.groups.consumer(group, consumer);
    const activeMs = isActive ? seenMs : old?.activeMs;
    if (old?.seenMs === seenMs && old.activeMs === activeMs) return;
    this.#edit(consumerEdit({ group, consumer: storedName(consumer), seenMs, activeMs }));
    if (old === undefined) this.#context.notify('stream', 'xgroup-createconsumer', this.#key);
  }

  /** Notes an attempt to read or claim. */
  noteAttempt(consumer: ByteString): void {
    this.see(consumer, { isActive: false });
  }

  /** Makes an entry pending for a consumer, which must exist. */
  assign(id: StreamId, consumer: ByteString, deliveryCount: number, atMs?: number): void {
    this.#edit(this.#assignmentOf(id, consumer, deliveryCount, atMs));
  }

  /** Like `assign` for the first delivery of at least one entry. */
  deliver(ids: readonly StreamId[], consumer: ByteString): void {
    const { db } = this.#context;
    this.#context.charge(EDIT_WORK * ids.length);
    db.editAll(
      this.#key,
      'stream',
      ids.map((id) => this.#assignmentOf(id, consumer, 1)),
    );
    this.#stream = db.collection(this.#key, 'stream')!;
  }

  acknowledge(id: StreamId): void {
    this.#edit({ kind: 'pendingRemove', group: this.#name, id });
  }

  #assignmentOf(
    id: StreamId,
    consumer: ByteString,
    deliveryCount: number,
    atMs?: number,
  ): StreamEdit {
    const deliveredMs = Math.floor(atMs ?? this.#context.wallMs);
    return { kind: 'pendingPut', group: this.#name, consumer, id, deliveredMs, deliveryCount };
  }

  #edit(edit: StreamEdit): void {
    this.#context.charge(EDIT_WORK);
    this.#stream = this.#context.db.edit(this.#key, 'stream', edit);
  }
}

/** A new leader's clock may be behind its predecessor's, so the result is never negative. */
export function idleMsSince(thenMs: number, { wallMs }: Context): number {
  return Math.max(0, Math.floor(wallMs) - thenMs);
}
