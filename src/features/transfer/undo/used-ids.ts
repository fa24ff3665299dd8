/**
 * Finds in the log which ids of the restored jobs have been used again since the flush (G96). The current
 * keys cannot tell that, because a job that has ended may leave no trace in them.
 */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { CommandParts } from '../../../core/store/kv/command-parts.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { readEffects } from '../../../core/store/kv/redis/effect-codec.ts';
import type { Collection, KeyEffect } from '../../../core/store/kv/redis/model/effect.ts';
import {
  applyEdit,
  collectionOfContent,
  createCollection,
  isCollection,
  typeOfEdit,
} from '../../../core/store/kv/redis/model/values.ts';
import { carrierOf, type Carrier, type Job, type Write } from '../../queues/job-queues/index.ts';
import type { QueuePlace } from './list-jobs.ts';
import { OldResults } from './old-results.ts';
import type { Restored } from './sort-jobs.ts';

export type JobId = Pick<Job, 'db' | 'queue' | 'id'>;

/** Two jobs stand for the same work if they share any of these names. */
export function worksOf({ db, work, deduplicationKey }: Job): string[] {
  return [work, deduplicationKey]
    .filter((name) => name !== undefined)
    .map((name) => `${db} ${name}`);
}

/** Keeps only what concerns the restored state, so its memory does not grow with the log. */
export class UsedIds {
  /** The ids of restored jobs, ended ones included, under which another job has been added. */
  readonly reused = new Map<string, JobId>();
  readonly #uses = new Map<string, 'none' | 'added' | 'started'>();
  readonly #restored: Restored;
  readonly #carriers: ReadonlySet<Carrier>;
  readonly #results: OldResults;
  /** The queues by their database and the prefix of their jobs' hashes. */
  readonly #owners = new Map<string, QueuePlace[]>();
  /** Undefined for all databases, because a result need not be in the database of its queue. */
  readonly #databases: ReadonlySet<number> | undefined;
  /** The databases in which a job may have run without appearing in the log. */
  readonly #withHiddenJobs = new Set<number>();
  readonly #parts = new CommandParts();
  readonly #toIdx: number;
  #nextIdx: number;

  /** The entries from `fromIdx` up to, but not including, `toIdx` are the evidence. */
  constructor(restored: Restored, fromIdx: number, toIdx: number, results = new OldResults()) {
    this.#results = results;
    this.#restored = restored;
    this.#carriers = new Set([
      ...restored.queues.map(({ queue }) => carrierOf(queue)),
      ...results.carriers,
    ]);
    this.#databases =
      results.carriers.length > 0 ? undefined : new Set(restored.queues.map(({ db }) => db));
    for (const job of restored.jobs) for (const work of worksOf(job)) this.#uses.set(work, 'none');
    for (const place of restored.queues) {
      if (place.queue.jobKeyPrefix === undefined) continue;
      const prefix = `${place.db} ${place.queue.jobKeyPrefix}`;
      if (!this.#owners.get(prefix)?.push(place)) this.#owners.set(prefix, [place]);
    }
    this.#nextIdx = this.#carriers.size === 0 ? toIdx : fromIdx;
    this.#toIdx = toIdx;
  }

  /** The first entry that has not been read. */
  get nextIdx(): number {
    return this.#nextIdx;
  }

  get isComplete(): boolean {
    return this.#nextIdx >= this.#toIdx;
  }

  /** Whether every other job for the work of a restored one must have been seen. */
  hasAllUses(job: Job): boolean {
    if (!this.isComplete) return worksOf(job).length === 0;
    return !this.#withHiddenJobs.has(job.db) || carrierOf(job.queue).isOnlyTrace === undefined;
  }

  /** Returns what has been seen of other jobs for the work of a restored one. */
  useOf(work: string): 'none' | 'added' | 'started' {
    return this.#uses.get(work) ?? 'none';
  }

  /** Ignores every entry but the next one, so a gap leaves the evidence incomplete. */
  read(entry: Uint8Array, index: number): void {
    if (index !== this.#nextIdx) return;
    const decoded = decodeCommand(entry);
    if (!decoded.ok) return;
    this.#nextIdx += 1;
    const command = decoded.value;
    const isEffective = command.kind === 'effects' && command.index === index;
    const effects = isEffective ? this.#parts.effectsOf(command) : undefined;
    if (command.kind === 'part') this.#parts.add(index, command);
    else this.#parts.discard();
    for (const effect of effects === undefined ? [] : readEffects(effects)) {
      if (effect.kind !== 'set' && effect.kind !== 'edit' && effect.kind !== 'content') continue;
      if (this.#databases?.has(effect.db) === false) continue;
      for (const write of writesOf(effect)) this.#note(effect.db, write);
      if (this.#mayHideJob(effect)) this.#withHiddenJobs.add(effect.db);
    }
  }

  /** The net result of a list omits an element that the same entry has pushed and popped (G53). */
  #mayHideJob(effect: KeyEffect): boolean {
    if (effect.kind !== 'content' || effect.type !== 'list' || effect.takenCount === 0)
      return false;
    return [...this.#carriers].some(({ isOnlyTrace }) => isOnlyTrace?.(effect.key));
  }

  #note(db: number, write: Write): void {
    for (const carrier of this.#carriers) {
      const { useIn, addedAtField, results } = carrier;
      if (write.type === 'hash' && write.field === addedAtField) this.#noteAdded(db, write);
      const use = useIn(write);
      if (use === undefined) continue;
      const work = `${db} ${use.work}`;
      if (this.#results.has(carrier, use.work) && !this.reused.has(work))
        this.reused.set(work, { db, queue: results!.queueOf(write), id: use.work });
      const known = this.#uses.get(work);
      // A key that deduplicates jobs is set again once the first of them has ended.
      const hasStarted = use.hasStarted || (known === 'added' && write.type === 'string');
      if (known === 'none' || known === 'added')
        this.#uses.set(work, hasStarted ? 'started' : 'added');
    }
  }

  #noteAdded(db: number, { key, field, value }: Write): void {
    const old = this.#restored.state.store.redis.database(db).get(key)?.value;
    // A worker may write back the job that it was running at the flush.
    if (!isCollection(old) || old.type !== 'hash' || (old.get(field!) ?? value) === value) return;
    // Both the name of a queue and an id can contain colons.
    for (let at = key.length; (at = key.lastIndexOf(':', at - 1)) > 0;) {
      const place = this.#owners
        .get(`${db} ${key.slice(0, at + 1)}`)
        ?.find(({ queue }) => carrierOf(queue).isOwner?.(queue, (name) => old.get(name)) ?? true);
      if (place === undefined) continue;
      this.reused.set(`${db} ${key}`, { ...place, id: key.slice(at + 1) });
      return;
    }
  }
}

function writesOf(effect: Extract<KeyEffect, { kind: 'set' | 'edit' | 'content' }>): Write[] {
  const { key } = effect;
  if (effect.kind === 'set') return [{ key, type: 'string', value: effect.value }];
  if (effect.kind === 'content')
    return elementsOf(key, collectionOfContent(effect.type, effect.content));
  const { edit } = effect;
  if (edit.kind === 'hashPut') return [{ key, type: 'hash', field: edit.field, value: edit.value }];
  if (edit.kind === 'listInsert') return [{ key, type: 'list', value: edit.value }];
  if (edit.kind === 'zsetPut') return [{ key, type: 'zset', value: edit.member }];
  if (edit.kind !== 'hashPutAll' && edit.kind !== 'listAppend') return [];
  const added = createCollection(typeOfEdit(edit));
  applyEdit(added, edit);
  return elementsOf(key, added);
}

function elementsOf(key: ByteString, collection: Collection): Write[] {
  const { type, size } = collection;
  if (type === 'hash')
    return Array.from(collection.entries(), ([field, value]) => ({ key, type, field, value }));
  if (type === 'list')
    return Array.from(collection.range(0, size), (value) => ({ key, type, value }));
  if (type !== 'zset') return [];
  return Array.from(collection.range(0, size), ({ member }) => ({ key, type, value: member }));
}
