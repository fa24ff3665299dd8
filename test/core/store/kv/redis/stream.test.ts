/** The stream against a plain model of arrays and maps. */

import { describe, expect, it } from 'vitest';

import { ByteWriter } from '../../../../../src/core/base/codec/byte-writer.ts';
import { readEffects, writeEffect } from '../../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import type { StreamEdit } from '../../../../../src/core/store/kv/redis/stream/edit.ts';
import {
  idOfEntry,
  itemsOfEntry,
  packEntry,
} from '../../../../../src/core/store/kv/redis/stream/entry.ts';
import {
  MAX_ID,
  MIN_ID,
  formatId,
  idOf,
  nextId,
  previousId,
} from '../../../../../src/core/store/kv/redis/stream/id.ts';
import { Stream } from '../../../../../src/core/store/kv/redis/stream/stream.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../../support/sweep.ts';

const SEEDS = Array.from({ length: sweep({ part: 2, whole: 40 }) }, (_, seed) => seed);
const NAMES = ['', 'a', 'ab', '\xff'];

type EditOf<Kind> = Extract<StreamEdit, { kind: Kind }>;

/** Keeps the last edit of each record, which is also what `rebuild` must yield. */
class Model {
  entries: string[] = [];
  counters = { lastId: MIN_ID, addedCount: 0, maxDeletedId: MIN_ID };
  groups: EditOf<'groupPut'>[] = [];
  consumers: EditOf<'consumerPut' | 'consumerSeen'>[] = [];
  pending: EditOf<'pendingPut'>[] = [];

  apply(edit: StreamEdit): void {
    const { counters } = this;
    const others = <Item extends object>(items: Item[], ...fields: (keyof Item)[]) =>
      items.filter((item) => fields.some((field) => item[field] !== (edit as Item)[field]));
    switch (edit.kind) {
      case 'streamAdd':
        if (idOfEntry(edit.entry) <= counters.lastId) return;
        this.entries.push(edit.entry);
        counters.lastId = idOfEntry(edit.entry);
        counters.addedCount += 1;
        return;
      case 'streamRemove':
        if (!this.entries.some((entry) => idOfEntry(entry) === edit.id)) return;
        this.entries = this.entries.filter((entry) => idOfEntry(entry) !== edit.id);
        if (edit.id > counters.maxDeletedId) counters.maxDeletedId = edit.id;
        return;
      case 'streamTrim':
        this.entries.splice(0, edit.count);
        return;
      case 'streamCounters':
        if (this.entries.some((entry) => idOfEntry(entry) > edit.lastId)) return;
        counters.lastId = edit.lastId;
        counters.addedCount = edit.addedCount;
        counters.maxDeletedId = edit.maxDeletedId;
        return;
      case 'groupPut':
      case 'groupAdvance':
        this.groups = [...others(this.groups, 'group'), { ...edit, kind: 'groupPut' }];
        return;
      case 'groupRemove':
        this.groups = others(this.groups, 'group');
        this.consumers = others(this.consumers, 'group');
        this.pending = others(this.pending, 'group');
        return;
      case 'consumerPut':
      case 'consumerSeen':
        if (others(this.groups, 'group').length === this.groups.length) return;
        this.consumers = [...others(this.consumers, 'group', 'consumer'), edit];
        return;
      case 'consumerRemove':
        this.consumers = others(this.consumers, 'group', 'consumer');
        this.pending = others(this.pending, 'group', 'consumer');
        return;
      case 'pendingPut':
        if (others(this.consumers, 'group', 'consumer').length === this.consumers.length) return;
        this.pending = [...others(this.pending, 'group', 'id'), edit];
        return;
      case 'pendingRemove':
        this.pending = others(this.pending, 'group', 'id');
    }
  }

  edits(): StreamEdit[] {
    return [
      ...sorted(this.groups, ({ group }) => group),
      ...sorted(this.consumers, ({ group, consumer }) => `${group}\0${consumer}`),
      ...sorted(this.pending, ({ group, id }) => `${group}\0${id}`),
      ...this.entries.map((entry) => ({ kind: 'streamAdd', entry }) as const),
      { kind: 'streamCounters', ...this.counters },
    ];
  }
}

function sorted<Item>(items: Item[], keyOf: (item: Item) => string): Item[] {
  return items.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

function randomEdit(prng: Prng, step: number): StreamEdit {
  const id = idOf(prng.int(0, step >> 2), 0);
  const lastId = idOf((step >> 2) + prng.int(0, 3), 0);
  const [group, consumer] = [prng.pick(NAMES), prng.pick(NAMES)];
  const readCount = prng.chance(0.3) ? undefined : prng.int(0, 2);
  const rare: StreamEdit[] = [
    { kind: 'streamTrim', count: prng.int(0, 80) },
    { kind: 'streamCounters', lastId: prng.pick([id, lastId]), addedCount: step, maxDeletedId: id },
    { kind: 'groupRemove', group },
    { kind: 'consumerRemove', group, consumer },
  ];
  const common: StreamEdit[] = [
    { kind: 'streamAdd', entry: packEntry(lastId, [group, 'v'.repeat(prng.int(0, 200))]) },
    { kind: 'streamRemove', id },
    { kind: prng.pick(['groupPut', 'groupAdvance'] as const), group, lastId, readCount },
    { kind: 'consumerPut', group, consumer, seenMs: step },
    { kind: 'consumerSeen', group, consumer, seenMs: step + 3, activeMs: readCount },
    { kind: 'pendingPut', group, consumer, id, deliveredMs: step, deliveryCount: 1 },
    { kind: 'pendingPut', group, consumer, id: lastId, deliveredMs: 2 ** 45, deliveryCount: step },
    { kind: 'pendingRemove', group, id },
  ];
  return prng.pick(prng.chance(0.004) ? rare : common);
}

function throughLog(edit: StreamEdit): StreamEdit {
  const writer = new ByteWriter(new Uint8Array(0));
  writeEffect(writer, { kind: 'edit', db: 0, key: 'k', edit });
  const [effect] = readEffects(writer.finish());
  return (effect as Extract<Effect, { kind: 'edit' }>).edit as StreamEdit;
}

function expectEqual(stream: Stream, edits: readonly StreamEdit[]): void {
  expect([...stream.rebuild()]).toEqual(edits);
  const rebuilt = new Stream();
  for (const edit of edits) rebuilt.apply(edit);
  expect([...rebuilt.rebuild()]).toEqual(edits);
  expect(rebuilt.sizeBytes).toBe(stream.sizeBytes);
  const pending = edits.filter((edit) => edit.kind === 'pendingPut');
  for (const group of NAMES) {
    for (const consumer of NAMES) {
      const owned = pending.filter((each) => each.group === group && each.consumer === consumer);
      const found = [...stream.groups.pending(group, { consumer }).first()];
      expect(found.map((each) => ({ kind: 'pendingPut', ...each }))).toEqual(owned);
    }
  }
}

describe('a stream', () => {
  it.each(SEEDS)('follows the model, and no edit of a fork reaches its original (%i)', (seed) => {
    const prng = new Prng(seed);
    const model = new Model();
    const originals: [Stream, StreamEdit[]][] = [];
    let stream = new Stream();
    for (let step = 1; step <= 6_000; step++) {
      const edit = randomEdit(prng, step);
      model.apply(edit);
      stream.apply(throughLog(edit));
      if (step % 750 !== 0) continue;
      originals.push([stream, model.edits()]);
      stream = stream.fork();
    }
    for (const [original, edits] of originals) expectEqual(original, edits);
  });

  it('keeps fields and values of any length', () => {
    const items = [0, 1, 127, 128, 16_383, 16_384, 2 ** 20].map((length) => '\x80'.repeat(length));
    expect(itemsOfEntry(packEntry(MAX_ID, items))).toEqual(items);
  });
});

describe('stream ids', () => {
  const halves = [0n, 1n, 255n, 256n, 2n ** 32n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 64n - 1n];
  const pairs = halves.flatMap((ms) => halves.map((sequence) => [ms, sequence] as const));
  const ids = pairs.map(([ms, sequence]) => idOf(ms, sequence));

  it('sort and print like their numbers', () => {
    expect(ids.toSorted().map(formatId)).toEqual(pairs.map((pair) => pair.join('-')));
  });

  it('carry from the sequence number into the time', () => {
    expect(formatId(nextId(idOf(255, 2n ** 64n - 1n))!)).toBe('256-0');
    for (const id of ids.slice(0, -1)) expect(previousId(nextId(id)!)).toBe(id);
    expect([nextId(MAX_ID), previousId(MIN_ID)]).toEqual([undefined, undefined]);
  });
});
