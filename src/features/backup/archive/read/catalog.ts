/** Knows what a store holds: from its last listing, and from the reads, puts and deletions since. */

import { AssertionCounter } from '../../../../core/base/assert.ts';
import { errorIdOf, reasonOf } from '../../../../core/base/errors.ts';
import { SnapshotDecoder } from '../../../../core/store/wire/snapshot-codec.ts';
import { failureOf, type StoredObject } from '../../object-store/store.ts';
import { coldProblem, contentsOf, lossesOf, objectsOf, type Contents } from '../model/contents.ts';
import { isFormat1, parseObject, type ArchiveObject } from '../model/names.ts';
import { describeCold } from '../model/plan-thaw.ts';
import type { ArchiveStore, Sink, Task } from '../model/ports.ts';
import { VERSION_MARK } from '../model/records.ts';
import { partsOf, runOf, spansName } from '../model/runs.ts';
import { Format1Files } from './format-1.ts';
import { Listing, type FoldedForm } from './listing.ts';
import { isDamage, withReader, type ObjectReader, type Origin } from './object-reader.ts';

/** A damaged header looks like a wrong key, so this many objects must reject the key. */
const KEY_ATTEMPTS = 3;
/** If this many of the newest objects are cold, the older ones are not tried one by one. */
const COLD_ATTEMPTS = 10;

export interface Loss {
  readonly problem: string;
  readonly objects: readonly ArchiveObject[];
  readonly before: Contents;
}

export class Catalog implements Origin {
  readonly store: ArchiveStore;
  /** Undefined if no readable object names the cluster. */
  clusterId: string | undefined;
  /** The names of the last whole listing that are no snapshots or log objects of format 2 or later. */
  otherNames: readonly StoredObject[] = [];
  /** How many names all listings have shown so far. */
  listedCount = 0;
  foldedForm: FoldedForm = 'plain';
  /** If set, a cold object counts as lost. Otherwise a read of one throws, so the user can thaw it. */
  givesUpCold = false;
  /** Whether a read has met cold storage. The listing does not show every cold tier. */
  hasMetCold = false;
  /** Called when objects turn out to be missing, damaged or cold. */
  onLoss: ((loss: Loss) => void) | undefined;
  readonly #objects = new Map<string, ArchiveObject>();
  readonly #problems = new Map<string, string>();
  /** For each listing in progress, the names that it may show either way. */
  readonly #changes = new Set<Set<string>>();
  readonly #assertions = new AssertionCounter();
  #deleting: string | undefined;
  /** Some providers serve the objects of a cold class at once, so a read must have failed first. */
  #excludesCold = false;
  #format1 = new Format1Files(this, []);
  #contents: Contents | undefined;

  constructor(store: ArchiveStore) {
    this.store = store;
  }

  get contents(): Contents {
    return (this.#contents ??= contentsOf(
      this.store.location,
      this.#objects.values(),
      this.#problems,
      this.#excludesCold,
    ));
  }

  /** Sentences about files that are unusable or cut short, which need not prevent a restore. */
  get warnings(): string[] {
    const { contents } = this;
    const problems = contents.unusable.map(({ problem }) => problem);
    const cold = describeCold(objectsOf(contents));
    return [...this.#format1.warnings, ...problems, ...(cold === undefined ? [] : [cold])];
  }

  /** Every name that shows whether the place is an archive. */
  get names(): string[] {
    return [...this.otherNames.map(({ name }) => name), ...this.#objects.keys()];
  }

  has(name: string): boolean {
    return this.#objects.has(name) && !this.#problems.has(name);
  }

  /** Lists the store and finds its cluster. Throws OMNIKV_KEY_FILE if the key does not fit. */
  *open(): Task {
    yield* this.refresh();
    // A listing is not atomic, so it may have missed an object that a writer added meanwhile.
    if (lossesOf(this.contents).length > 0) yield* this.refresh();
    yield* this.confirmCold();
    const keyErrors: unknown[] = [];
    let unlistedColdCount = 0;
    for (const object of [...this.contents.snapshots, ...this.contents.logs].reverse()) {
      if (this.clusterId !== undefined || keyErrors.length === KEY_ATTEMPTS) break;
      if (this.hasMetCold && object.isCold === true) continue;
      try {
        yield* this.read(object, function* (reader) {
          if (object.kind === 'log') yield* reader.logHead(object);
          else yield* reader.part(new SnapshotDecoder(object.idx));
        });
      } catch (error) {
        if (errorIdOf(error) === 'OMNIKV_KEY_FILE') keyErrors.push(error);
        else if (failureOf(error) !== 'cold') throw error;
        else if (object.isCold !== true && (unlistedColdCount += 1) === COLD_ATTEMPTS) break;
      }
    }
    if (this.clusterId === undefined && keyErrors.length > 0) throw keyErrors[0];
  }

  /** With `from`, lists only the names from that one on, and assumes that the others are unchanged. */
  *refresh(from = ''): Task {
    const changed = new Set(this.#deleting === undefined ? [] : [this.#deleting]);
    const known = () => [...this.#objects.values()].filter(({ name }) => name >= from);
    const listing = new Listing(known(), this.foldedForm);
    this.#changes.add(changed);
    try {
      yield* this.#list(listing, from);
    } finally {
      this.#changes.delete(changed);
    }
    const before = this.contents;
    // A run must not hide a damaged object, or one that has changed during the listing.
    const special = [...this.#problems.keys(), ...changed];
    const listed = listing.objects
      .flatMap((each) =>
        runOf(each) && special.some((name) => spansName(each, name)) ? partsOf(each) : [each],
      )
      .filter(({ name }) => !changed.has(name));
    const problems = listed.map((object) => this.#problemOf(object, listing));
    const cooled = listed.filter(({ name, isCold }) => isCold && !this.#objects.get(name)?.isCold);
    const changes = [...changed];
    const lost = listing.missing.filter((each) =>
      runOf(each) ? !changes.some((name) => spansName(each, name)) : !changed.has(each.name),
    );
    const gone = lost.map(({ name }) => name);
    for (const name of gone) this.#forget(name);
    for (const { name } of known()) if (!changed.has(name)) this.#objects.delete(name);
    for (const object of listed) this.#objects.set(object.name, object);
    this.#contents = undefined;
    if (lost.length > 0)
      this.onLoss?.({ problem: this.#describeMissing(lost), objects: lost, before });
    else if (this.#excludesCold && cooled.length > 0) this.#reportCold(cooled, before);
    for (const [at, problem] of problems.entries()) {
      if (problem !== undefined) this.#reject(listed[at]!, problem);
    }
  }

  /** Finds out whether the objects of a cold class are unreadable, if the catalog gives those up. */
  *confirmCold(): Task {
    if (!this.givesUpCold || this.#excludesCold) return;
    const { snapshots, logs } = this.contents;
    const cold = [...snapshots, ...logs].findLast(({ isCold }) => isCold);
    if (cold === undefined) return;
    yield* this.read(cold, function* (reader) {
      yield* reader.take(1);
    });
  }

  /**
   * Returns false if the object is missing or damaged, which leaves it out of all later plans. Of a
   * run, this reads only the first part.
   */
  *read(object: ArchiveObject, use: (reader: ObjectReader) => Task): Task<boolean> {
    try {
      yield* withReader(this, object.name, use);
      return true;
    } catch (error) {
      if (failureOf(error) === 'cold') this.hasMetCold = true;
      if (isDamage(error)) this.#reject(object, reasonOf(error));
      else if (!this.givesUpCold || failureOf(error) !== 'cold') throw error;
      else if (object.isCold === true) this.#excludeCold();
      else this.#reject(object, coldProblem(this.store.location, object));
      return false;
    }
  }

  *verify(object: ArchiveObject): Task<boolean> {
    let isIntact = true;
    for (const part of partsOf(object)) {
      if (!(yield* this.read(part, (reader) => reader.verify(part)))) isIntact = false;
      if (part.isCold === true && this.#excludesCold) break;
    }
    return isIntact;
  }

  /** Reads every object, and returns a sentence about each one that is missing or damaged. */
  *check(): Task<string[]> {
    const checked = new Set<string>();
    this.givesUpCold = true;
    for (let isIntact = false; !isIntact;) {
      isIntact = true;
      for (const object of [...this.contents.snapshots, ...this.contents.logs]) {
        // Runs end elsewhere after a loss.
        const key = object.name + (runOf(object)?.lastName ?? '');
        if (checked.has(key) || (object.isCold === true && this.#excludesCold)) continue;
        if (!(yield* this.verify(object))) isIntact = false;
        checked.add(key);
      }
      // The writer may have merged or pruned the object.
      if (!isIntact) yield* this.refresh();
    }
    const { contents } = this;
    const cold = contents.unusable.filter(({ isCold }) => isCold);
    const coldProblems = new Set(cold.map(({ problem }) => problem));
    const losses = lossesOf(contents).filter((loss) => !coldProblems.has(loss));
    const all = [...this.#format1.problems.values(), ...losses, describeCold(cold)];
    return [...new Set(all)].filter((problem) => problem !== undefined);
  }

  /** Throws once an assertion has failed, also in another loop than the caller's (Y15). */
  checkWritable(): void {
    const { last } = this.#assertions;
    if (last !== undefined) throw last;
  }

  /** A name determines what its object means, so a put whose outcome is unknown can be repeated. */
  *put(name: string, produce: (write: Sink) => Task): Task<ArchiveObject> {
    this.checkWritable();
    const object = parseObject({ name, sizeBytes: yield* this.store.put(name, produce) })!;
    this.#forget(name);
    this.#objects.set(name, object);
    return object;
  }

  /** Only one deletion may be in progress. */
  *delete(object: ArchiveObject): Task {
    for (const { name } of partsOf(object)) yield* this.#deleteStored(name);
  }

  *#deleteStored(name: string): Task {
    this.#unfold(name);
    const [known, problem] = [this.#objects.get(name), this.#problems.get(name)];
    this.checkWritable();
    this.#forget(name);
    this.#deleting = name;
    try {
      // An end file without its log file would report a loss.
      if (isFormat1(name) && name.endsWith('.log'))
        yield* this.store.delete(name.replace('.log', '.end'));
      yield* this.store.delete(name);
    } catch (error) {
      // The next whole listing may be an hour away, and the failure must be met again before that.
      if (failureOf(error) === 'rejected' && known !== undefined) {
        this.#objects.set(name, known);
        if (problem !== undefined) this.#problems.set(name, problem);
        this.#contents = undefined;
      }
      throw error;
    } finally {
      this.#deleting = undefined;
    }
  }

  *#list(listing: Listing, from: string): Task {
    yield* this.store.scan((object) => {
      this.listedCount += 1;
      listing.add(object);
    }, from);
    if (from !== '') return;
    const { others } = listing;
    const files = others.filter(({ name }) => isFormat1(name) && name !== VERSION_MARK.name);
    if (!this.#format1.describes(files)) {
      const format1 = new Format1Files(this, files);
      yield* format1.read();
      this.#format1 = format1;
    }
    this.otherNames = others;
    for (const object of [...this.#format1.snapshots, ...this.#format1.logs])
      listing.addObject(object);
  }

  #problemOf(object: ArchiveObject, { resized }: Listing): string | undefined {
    const { name, sizeBytes } = object;
    const path = `${this.store.location}/${name}`;
    const known = this.#objects.get(name) ?? object;
    if (runOf(object) !== undefined) return undefined;
    const knownBytes = resized.get(name) ?? partsOf(known)[0]!.sizeBytes;
    if (isFormat1(name) && sizeBytes >= knownBytes) return this.#format1.problems.get(name);
    if (sizeBytes !== knownBytes) return `${path} has ${sizeBytes} bytes instead of ${knownBytes}`;
    return sizeBytes === 0 ? `${path} is empty` : undefined;
  }

  #describeMissing([first, ...others]: readonly ArchiveObject[]): string {
    const path = `${this.store.location}/${first!.name}`;
    const lastName = runOf(first!)?.lastName;
    const subject = lastName === undefined ? path : `an object between ${path} and ${lastName}`;
    return `${subject} is missing${others.length > 0 ? `, and so are ${others.length} more` : ''}`;
  }

  #excludeCold(): void {
    if (this.#excludesCold) return;
    const before = this.contents;
    this.#excludesCold = true;
    this.#contents = undefined;
    this.#reportCold(
      objectsOf(before).filter(({ isCold }) => isCold),
      before,
    );
  }

  #reportCold(objects: readonly ArchiveObject[], before: Contents): void {
    if (objects.length > 0) this.onLoss?.({ problem: describeCold(objects)!, objects, before });
  }

  #reject(object: ArchiveObject, problem: string): void {
    const { name } = object;
    if (this.#problems.has(name)) return;
    this.#unfold(name);
    if (!this.#objects.has(name)) return;
    const before = this.onLoss && this.contents;
    this.#problems.set(name, problem);
    this.#contents = undefined;
    this.onLoss?.({ problem, objects: [object], before: before! });
  }

  /** Replaces the run that contains the name by its parts. A listing may have folded it at any time. */
  #unfold(name: string): void {
    const known = this.#objects.get(name);
    if (known !== undefined && runOf(known) === undefined) return;
    const run =
      known ?? this.#objects.values().find((each) => runOf(each) && spansName(each, name));
    for (const part of run === undefined ? [] : partsOf(run)) this.#objects.set(part.name, part);
  }

  #forget(name: string): void {
    this.#objects.delete(name);
    this.#problems.delete(name);
    for (const changed of this.#changes) changed.add(name);
    this.#contents = undefined;
  }
}
