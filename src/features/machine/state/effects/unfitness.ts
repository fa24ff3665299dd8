/**
 * Finds out whether a release would erase what a newer one has stored, because its `restore` and
 * `save` do not know a property. Carrying such properties over instead would undo migrations.
 */

import { classOf, stepOf } from '../../../../core/base/codec/tagged-json.ts';
import { messageOf } from '../machine-state.ts';
import { deepCopy, isObject, type Collection, type Fields } from './data.ts';
import type { Holder } from './patch.ts';
import type { Release } from './release.ts';

/** A property that the stored objects at one path have, and that none of the saved ones has. */
interface Loss {
  readonly path: string;
  readonly key: string;
  /** A stored object with the property, and one of its keys that is saved. */
  readonly owner: Fields;
  readonly keptKey: string;
}

/** The objects at one path. All elements of arrays and collections have the same path. */
interface Level {
  readonly objects: Fields[];
  readonly children: Map<string | undefined, object[]>;
}

const PROBE_KEY = '4294967294';

/** Returns why this release must not write the state. A higher `revision` may remove properties. */
export function unfitnessOf(release: Release, stored: Holder): string | undefined {
  const { machine } = release;
  if (machine.save === undefined) return undefined;
  const copy = deepCopy(stored, 'stored');
  const findLosses = (): Loss[] => lossesOf(copy.root, release.save(release.restore(copy)));
  let losses: Loss[];
  try {
    losses = findLosses();
  } catch (error) {
    return messageOf(error);
  }
  if (losses.length === 0 || (machine.revision ?? 0) > (stored.revision ?? 0)) return undefined;
  // An object may be a table whose expired rows `save` omits. Unlike a record, it keeps an unknown key.
  for (const { owner, keptKey } of losses) owner[PROBE_KEY] = deepCopy(owner[keptKey], 'stored');
  try {
    const probed = findLosses().filter(({ key }) => key === PROBE_KEY);
    const records = new Set(probed.map(({ path }) => path));
    losses = losses.filter(({ path }) => records.has(path));
  } catch {
    // A `restore` that rejects the unknown key has read a record.
  }
  const [loss] = losses;
  if (loss === undefined) return undefined;
  return messageOf(
    `save and restore of this release would remove state${loss.path}${stepOf(loss.key)}. If that is intended, raise the revision of the machine`,
  );
}

function lossesOf(storedRoot: unknown, savedRoot: unknown): Loss[] {
  const losses: Loss[] = [];
  const [storedSeen, savedSeen] = [new Set<object>(), new Set<object>()];
  const queue = [{ path: '', stored: [storedRoot], saved: [savedRoot] }];
  for (const { path, stored, saved } of queue) {
    const [before, after] = [levelOf(stored, storedSeen), levelOf(saved, savedSeen)];
    // If `save` omits rows, it also omits the properties that only those rows have.
    if (after.objects.length < before.objects.length) continue;
    for (const [key, children] of before.children) {
      const kept = after.children.get(key);
      const step = key === undefined ? '[...]' : stepOf(key);
      if (kept !== undefined) queue.push({ path: path + step, stored: children, saved: kept });
      else if (key !== undefined) {
        const owner = before.objects.find((object) => object[key] !== undefined)!;
        const keptKey = Object.keys(owner).find((each) => after.children.has(each));
        // A table may lose all its rows, but the state itself is a record.
        if (keptKey !== undefined || path === '')
          losses.push({ path, key, owner, keptKey: keptKey ?? key });
      }
    }
  }
  return losses;
}

function levelOf(values: readonly unknown[], seen: Set<object>): Level {
  const level: Level = { objects: [], children: new Map() };
  const add = (key: string | undefined, child: unknown): void => {
    if (child === undefined) return;
    if (!level.children.has(key)) level.children.set(key, []);
    if (isObject(child)) level.children.get(key)!.push(child);
  };
  for (const value of values) {
    if (!isObject(value) || seen.has(value)) continue;
    seen.add(value);
    const kind = classOf(value);
    if (kind === 'Object' || kind === 'Dictionary') {
      level.objects.push(value as Fields);
      for (const [key, child] of Object.entries(value)) add(key, child);
    } else if (kind === 'Array' || kind === 'Map' || kind === 'Set')
      (value as Collection).forEach((child) => add(undefined, child));
  }
  return level;
}
