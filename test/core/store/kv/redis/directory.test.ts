import { expect, it } from 'vitest';

import { compareNamed } from '../../../../../src/core/store/kv/redis/collections/name-index.ts';
import { FrozenKeys } from '../../../../../src/core/store/kv/redis/directory/frozen-keys.ts';
import {
  KeyDirectory,
  type StoredKey,
} from '../../../../../src/core/store/kv/redis/directory/key-directory.ts';
import {
  entryOfRecord,
  keyOfRecord,
  type StoredEntry,
} from '../../../../../src/core/store/kv/redis/directory/record.ts';
import { createCollection } from '../../../../../src/core/store/kv/redis/model/values.ts';
import { ValueBuffer } from '../../../../../src/core/store/kv/table/value-buffer.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../../support/sweep.ts';

const SEEDS = Array.from({ length: sweep({ part: 3, whole: 40 }) }, (_, seed) => seed);

function textOf(stored: StoredKey): string {
  const { name, value, expiry, unixMs } =
    stored instanceof Uint8Array
      ? entryOfRecord(stored, 0, stored.length, { hash: 0, name: keyOfRecord(stored, 0) }, 0)
      : stored;
  const text = value as string;
  return `${name.slice(0, 8)} ${text.length} ${text.at(-1)} ${expiry} ${unixMs}`;
}

/** A directory and its model. With few distinct hashes, equal ones span several blocks. */
class Subject {
  readonly prng: Prng;
  readonly directory = new KeyDirectory();
  readonly model = new Map<string, StoredEntry>();
  readonly #hashCount: number;

  constructor(prng: Prng, seed: number) {
    this.prng = prng;
    this.#hashCount = [3, 500, 2 ** 30][seed % 3]!;
  }

  change(putChance: number): void {
    const { prng, directory, model } = this;
    const id = prng.int(0, 3_000);
    const name = `key ${id}`.padEnd(id % 100 === 0 ? 1_024 + (id % 3) : 0, '.');
    const hash = (id * 2_654_435_761) % this.#hashCount;
    const found = directory.get({ hash, name }, 0);
    const expected = model.get(name);
    if ((found && textOf(found)) !== (expected && textOf(expected))) expect.fail(`${name} differs`);
    if (!prng.chance(putChance)) {
      directory.remove({ hash, name });
      model.delete(name);
      return;
    }
    const length = prng.chance(0.03) ? prng.pick([12_288, 12_289]) : prng.int(0, 90);
    const value = String.fromCharCode(prng.int(0, 255)).repeat(length);
    const expiry = prng.pick([0, -7, 2 ** 45]);
    const unixMs = expiry !== 0 && prng.chance(0.5) ? 1_800_000_000_000 : undefined;
    const entry = { hash, name, value, expiry, unixMs, epoch: 0 };
    directory.put(entry);
    model.set(name, entry);
  }

  get expected(): string[] {
    return [...this.model.values()].sort(compareNamed).map(textOf);
  }
}

it.each(SEEDS)(
  'a directory keeps its keys in order while it grows and empties (seed %i)',
  (seed) => {
    const subject = new Subject(new Prng(seed), seed);
    for (const putChance of [1, 0.9, 0.3, 0, 0, 0, 0.8]) {
      for (let step = 0; step < 3_000; step++) subject.change(putChance);
      expect(Array.from(subject.directory.storedKeys(), textOf)).toEqual(subject.expected);
    }
  },
);

it.each(SEEDS)(
  'D38: frozen views show their moment, whatever changes meanwhile (seed %i)',
  (seed) => {
    const prng = new Prng(seed);
    const subject = new Subject(prng, seed);
    const freeze = () => {
      for (let step = 0; step < 2_000; step++) subject.change(0.8);
      const view = new FrozenKeys(subject.directory);
      return {
        view,
        keys: view[Symbol.iterator](),
        expected: subject.expected,
        seen: [] as string[],
      };
    };
    const readers = [freeze(), freeze()];
    for (let open = readers; open.length > 0;) {
      const reader = prng.pick(open);
      const next = reader.keys.next();
      if (next.done === true) open = open.filter((other) => other !== reader);
      else reader.seen.push(textOf(next.value));
      for (let count = prng.pick([0, 0, 1, 5]); count > 0; count--) subject.change(0.5);
    }
    for (const { view, seen, expected } of readers) {
      expect(seen).toEqual(expected);
      expect(view.keptBytes).toBe(0);
    }
  },
);

it('a view saves a key once, and nothing after it is thawed', () => {
  const directory = new KeyDirectory();
  const put = (name: string) =>
    directory.put({ hash: 1, name, value: 'v'.repeat(93), expiry: 0, epoch: 0 });
  put('a');
  put('b');
  const view = new FrozenKeys(directory);
  for (const name of ['a', 'a', 'c']) put(name);
  view.thaw();
  put('b');
  expect(view.keptBytes).toBe(100);
});

it.each(SEEDS)(
  'the pages of queues have each list and stream once, and no other key (seed %i)',
  (seed) => {
    const prng = new Prng(seed);
    const hashCount = [3, 500, 2 ** 30][seed % 3]!;
    const list = createCollection('list');
    list.apply({ kind: 'listInsert', at: 0, value: 'job' });
    // The short string and the list are records, and the others are objects.
    const values = ['short', 'long'.repeat(4_000), list, createCollection('stream')];
    const directory = new KeyDirectory();
    const model = new Map<string, StoredEntry>();
    const queuesIn = (keys: KeyDirectory) => {
      const names: string[] = [];
      let cursor = 0;
      do {
        const page = keys.queuePage(cursor, 50);
        names.push(...page.items.map(({ key }) => key));
        ({ cursor } = page);
      } while (cursor !== 0);
      return names;
    };
    for (const putChance of [1, 0.7, 0.1, 0.9]) {
      for (let step = 0; step < 3_000; step++) {
        const id = prng.int(0, 1_500);
        const key = { name: `key ${id}`, hash: (id * 2_654_435_761) % hashCount };
        if (prng.chance(putChance)) {
          model.set(key.name, { ...key, value: prng.pick(values), expiry: 0, epoch: 0 });
          directory.put(model.get(key.name)!);
        } else if (model.delete(key.name)) directory.remove(key);
      }
      const entries = [...model.values()].sort(compareNamed);
      // A snapshot is loaded in this way.
      const loaded = new KeyDirectory();
      const buffer = new ValueBuffer(1_024);
      for (const [at, stored] of [...directory.storedKeys()].entries()) {
        if (stored instanceof Uint8Array) buffer.bytes.set(stored);
        if (!(
          stored instanceof Uint8Array && loaded.append(entries[at]!.hash, buffer, stored.length)
        ))
          loaded.add(entries[at]!, stored);
      }
      const expected = entries
        .filter(({ value }) => typeof value !== 'string')
        .map(({ name }) => name);
      expect([queuesIn(directory), queuesIn(loaded)]).toEqual([expected, expected]);
    }
  },
);
