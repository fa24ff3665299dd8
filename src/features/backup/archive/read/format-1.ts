/**
 * Describes the files of archive format 1 as objects. Their names have only a first index, so the
 * rest comes from the end files, the heads of the snapshots, and the log files that are incomplete.
 */

import { reasonOf } from '../../../../core/base/errors.ts';
import { SnapshotDecoder } from '../../../../core/store/wire/snapshot-codec.ts';
import type { StoredObject } from '../../object-store/store.ts';
import { formatTime } from '../model/contents.ts';
import { digitsOf, FORMAT_1_HISTORY, type LogObject, type SnapshotObject } from '../model/names.ts';
import type { Task } from '../model/ports.ts';
import { decodeFirst, LOG_END_1, type LogEnd } from '../model/records.ts';
import { isDamage, withReader, type ObjectReader, type Origin } from './object-reader.ts';

export class Format1Files {
  readonly snapshots: SnapshotObject[] = [];
  readonly logs: LogObject[] = [];
  /** What is wrong with each damaged or missing file, by its name. */
  readonly problems = new Map<string, string>();
  /** Sentences about files that may lack entries, which need not prevent a restore. */
  readonly warnings: string[] = [];
  readonly #origin: Origin;
  readonly #sizes: ReadonlyMap<string, number>;

  constructor(origin: Origin, files: readonly StoredObject[]) {
    this.#origin = origin;
    this.#sizes = new Map(files.map(({ name, sizeBytes }) => [name, sizeBytes]));
  }

  describes(files: readonly StoredObject[]): boolean {
    const isSame = ({ name, sizeBytes }: StoredObject) => this.#sizes.get(name) === sizeBytes;
    return files.length === this.#sizes.size && files.every(isSame);
  }

  *read(): Task {
    const firstIndices = new Set<number>();
    for (const [name, sizeBytes] of this.#sizes) {
      const idx = Number.parseInt(name, 10);
      if (name.endsWith('.snapshot')) yield* this.#addSnapshot({ name, sizeBytes }, idx);
      else firstIndices.add(idx);
    }
    for (const [at, idx] of [...firstIndices].entries())
      yield* this.#addLog(idx, at === firstIndices.size - 1);
  }

  *#addSnapshot(file: StoredObject, idx: number): Task {
    const head = yield* this.#try(file.name, (reader) => reader.part(new SnapshotDecoder(idx)));
    const timeMs =
      head?.kind === 'head' ? Math.max(head.stampMs ?? 0, head.coordination?.wallMs ?? 0) : 0;
    this.snapshots.push({ ...file, kind: 'snapshot', history: FORMAT_1_HISTORY, idx, timeMs });
  }

  *#addLog(firstIdx: number, isLast: boolean): Task {
    const name = `${digitsOf(firstIdx)}.log`;
    const path = `${this.#origin.store.location}/${name}`;
    const end = yield* this.#readEnd(firstIdx, isLast);
    let { endIdx = firstIdx, untilMs = 0 } = end ?? {};
    if (!this.#sizes.has(name)) this.problems.set(name, `${path} is missing`);
    else if (end?.isComplete !== true) {
      const found = yield* this.#scan(name, firstIdx);
      if (found.endIdx >= endIdx)
        [endIdx, untilMs] = [found.endIdx, Math.max(untilMs, found.untilMs)];
      // Only the newest file can have grown between the moments at which a copy read the two files.
      else if (isLast && found.isShort) {
        this.warnings.push(
          `${path} ends too early, as a copy of a growing file may: ` +
            `it lacks the entries from ${found.endIdx} on, up to ${formatTime(untilMs)}`,
        );
        ({ endIdx, untilMs } = found);
      }
    }
    // A full disk leaves files without an entry or a time.
    if (endIdx === firstIdx && untilMs === 0) return;
    const previous = this.logs.at(-1);
    const snapshot = this.snapshots.find(({ idx }) => idx >= firstIdx && idx <= endIdx);
    const { snapshotIdx = 0 } = end ?? {};
    this.logs.push({
      kind: 'log',
      name,
      sizeBytes: this.#sizes.get(name) ?? 0,
      history: FORMAT_1_HISTORY,
      firstIdx,
      endIdx,
      era: 0,
      fromMs: previous?.endIdx === firstIdx ? previous.toMs : (snapshot?.timeMs ?? untilMs),
      toMs: untilMs,
      form: snapshotIdx === 0 || endIdx < snapshotIdx ? 'early' : 'plain',
    });
  }

  *#readEnd(firstIdx: number, isLast: boolean): Task<LogEnd | undefined> {
    const name = `${digitsOf(firstIdx)}.end`;
    const end = yield* this.#try(name, function* (reader) {
      const found = decodeFirst(LOG_END_1, yield* reader.record(), reader.path);
      if (found?.firstIdx !== firstIdx) throw reader.damage();
      reader.checkCluster(found.clusterId);
      return found;
    });
    if (end !== undefined) return end;
    this.warnings.push(
      `${this.problems.get(name)}, so it is unknown whether its log file is complete`,
    );
    // The writer creates the newest end file after its log file, and fills it after that.
    if (isLast && (this.#sizes.get(name) ?? 0) === 0) this.problems.delete(name);
    return undefined;
  }

  /** Finds how far the intact blocks of a log file reach. */
  *#scan(name: string, firstIdx: number) {
    const log = { name, firstIdx, endIdx: Infinity, fromMs: 0, toMs: 0 };
    return yield* withReader(this.#origin, name, function* (reader) {
      let [endIdx, untilMs] = [firstIdx, 0];
      try {
        yield* reader.logHead(log);
        for (let block; (block = yield* reader.block(log)) !== undefined;)
          [endIdx, untilMs] = [endIdx + block.unpacked.length, block.untilMs];
      } catch (error) {
        if (!isDamage(error)) throw error;
      }
      return { endIdx, untilMs, isShort: reader.isShort };
    });
  }

  *#try<Result>(name: string, use: (reader: ObjectReader) => Task<Result>) {
    try {
      return yield* withReader(this.#origin, name, use);
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.problems.set(name, reasonOf(error));
      return undefined;
    }
  }
}
