/** Rebuilds a state from a snapshot of an archive and the entries after it. */

import { assertRule } from '../../../../core/base/assert.ts';
import { unsupportedFormat } from '../../../../core/log/storage/format/storage-errors.ts';
import { KvStateMachine } from '../../../../core/store/kv/kv-state-machine.ts';
import type { Command } from '../../../../core/store/kv/operations/command.ts';
import { decodeCommand, wallTimeOf } from '../../../../core/store/kv/operations/command-codec.ts';
import { SnapshotDecoder } from '../../../../core/store/wire/snapshot-codec.ts';
import type { SnapshotObject } from '../model/names.ts';
import {
  inHistory,
  latestPlace,
  outside,
  placeOfIndex,
  snapshotFor,
  type Moment,
  type Place,
} from '../model/plan-restore.ts';
import type { Task } from '../model/ports.ts';
import { isHeldStamp } from '../model/position.ts';
import type { Catalog } from './catalog.ts';
import type { ObjectReader } from './object-reader.ts';
import { placeTime } from './place-time.ts';
import { readEntries } from './read-entries.ts';

/** Throws OMNIKV_NOT_ARCHIVED, OMNIKV_CORRUPT_DATA, or an error of the store. */
export function* replayMoment(catalog: Catalog, moment: Moment): Task<Replay> {
  if (moment.kind === 'at') {
    const place = yield* placeTime(catalog, moment);
    const replay = yield* replayTo(catalog, place);
    replay.isTimeConfirmed = place.isConfirmed;
    return replay;
  }
  const contents = inHistory(catalog.contents, moment.history);
  const place =
    moment.kind === 'latest' ? latestPlace(contents) : placeOfIndex(contents, moment.idx);
  return yield* replayTo(catalog, place);
}

/** If a snapshot is damaged, an earlier one and the log take its place. */
export function* replayTo(catalog: Catalog, place: Place): Task<Replay> {
  for (;;) {
    const snapshot = snapshotFor(catalog.contents, place);
    if (snapshot === undefined) throw outside(catalog.contents, { kind: 'before', idx: place.idx });
    const replay = new Replay(catalog, place.history);
    if (yield* catalog.read(snapshot, (reader) => replay.load(snapshot, reader))) {
      yield* replay.run(place.idx);
      assertRule(
        replay.stateMachine.appliedIdx === place.idx,
        'Y4',
        'a restore ends at another index',
      );
      return replay;
    }
    yield* catalog.refresh();
  }
}

export class Replay {
  readonly stateMachine = new KvStateMachine();
  readonly history: string;
  loggedBytes = 0;
  /** The time of the last applied entry. */
  timeMs = 0;
  /** For the state of a time, whether the archiver's clock has confirmed the leader's. */
  isTimeConfirmed: boolean | undefined;
  /** Called after each applied entry. */
  onApplied: ((index: number) => void) | undefined;
  readonly #catalog: Catalog;

  constructor(catalog: Catalog, history: string) {
    this.#catalog = catalog;
    this.history = history;
  }

  *load({ idx, timeMs }: SnapshotObject, reader: ObjectReader): Task {
    const decoder = new SnapshotDecoder(idx);
    for (let part; (part = yield* reader.part(decoder)).kind !== 'end';) {
      if (part.kind === 'head') this.loggedBytes = part.loggedBytes;
      this.stateMachine.load(part);
    }
    this.stateMachine.endLoading(idx);
    const { stampMs, lastClockEntry } = this.stateMachine;
    this.timeMs = Math.min(timeMs, Math.max(stampMs, lastClockEntry.wallMs));
  }

  /** The parts of a command whose commit is not below `toIdx` change nothing (G20). */
  run(toIdx: number): Task {
    const from = { history: this.history, idx: this.stateMachine.appliedIdx };
    return readEntries(this.#catalog, from, toIdx, (entry, position) => {
      this.timeMs = isHeldStamp(position, entry)
        ? position.timeMs
        : wallTimeOf(entry) || this.timeMs;
      this.stateMachine.apply(position.idx, commandOf(this.#catalog, entry, position.idx));
      this.loggedBytes += entry.length;
      this.onApplied?.(position.idx);
    });
  }
}

export function commandOf({ store }: Catalog, entry: Uint8Array, index: number): Command {
  const command = decodeCommand(entry);
  if (command.ok) return command.value;
  // The checksum holds, so a later version has written the entry.
  throw unsupportedFormat(store.location, `entry ${index}: ${command.error.reason}`);
}
