/**
 * The file with the keys that a replacement has taken out of a cluster. It is a backup of only those
 * keys. It also has the notes of the replacement, so that importing it with --replace selects the same
 * keys again, and removes no others.
 */

import { setImmediate } from 'node:timers/promises';

import { bytesOfText } from '../../../core/base/codec/byte-string.ts';
import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import {
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
  SAVED_NOTES_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import { ownEffects, type Command } from '../../../core/store/kv/operations/command.ts';
import { writeEffect } from '../../../core/store/kv/redis/effect-codec.ts';
import { bytesOfValue } from '../../../core/store/kv/redis/native-keys.ts';
import { RedisData } from '../../../core/store/kv/redis/redis-data.ts';
import {
  belongsToReplacement,
  keptNoteOf,
  stagingOf,
} from '../../../core/store/kv/redis/replacement.ts';
import { loadRedisPart } from '../../../core/store/kv/redis/snapshot-parts.ts';
import { SnapshotEncoder } from '../../../core/store/wire/snapshot-codec.ts';
import { openBackup, type OpenBackup } from '../../backup/snapshots/open-backup.ts';
import { readOpenSnapshot } from '../../backup/snapshots/read-snapshot.ts';
import { rowsOf } from './sort-records.ts';
import type { StatePart, StateSource } from '../../backup/snapshots/state-source.ts';
import { keyCountOf } from '../../backup/snapshots/take-backup.ts';
import type { EncryptionKey } from '../../backup/object-store/index.ts';
import { OWNERS_NOTE } from '../../../core/store/kv/redis/libraries.ts';
import type { ImportData } from './import-data.ts';
import { parsePlan } from './replacement-client.ts';
import { narrow } from './selection.ts';

interface ReplacedKeys {
  readonly keyCount: number;
  /** The chunks of the file. */
  readonly chunks: Iterable<Uint8Array>;
}

/** Takes the replaced keys from a snapshot of the cluster, by exchanging them into an empty store. */
export async function replacedKeysIn(backup: OpenBackup, id: string): Promise<ReplacedKeys> {
  const file = new KeyFile();
  for (const { part } of readOpenSnapshot(backup.file, backup.name)) {
    if (part.kind === 'head') file.begin(part);
    else if (part.kind === 'stagedRows') {
      for (const row of rowsOf(part.rows)) file.staged.setWithLifetime(row.key, row.value, 0, row);
    } else if (part.kind === 'redisKeys' && belongsToReplacement(part.db))
      loadRedisPart(file.redis, part);
    await setImmediate();
  }
  const keys = file.finish();
  if (recordOf(file.redis)?.id !== id) {
    throw new OmnikvError(
      'OMNIKV_CLUSTER_BUSY',
      'another command has already saved or discarded the replaced keys',
    );
  }
  return keys;
}

/** Returns a file with some databases of a state, but without the state's users, settings and notes. */
export async function selectedKeysIn(
  state: StateSource,
  databases: readonly number[],
): Promise<ReplacedKeys> {
  const file = new KeyFile();
  for (const part of state.parts()) {
    if (part.kind === 'head') file.begin(part);
    else if (part.kind === 'redisKeys' && databases.includes(part.db))
      loadRedisPart(file.redis, { ...part, db: stagingOf(part.db) });
    else if (part.kind === 'rows' && databases.includes(0)) {
      for (const { key, value, expiry, unixMs } of rowsOf(part))
        file.redis
          .writable(stagingOf(0))
          .put(bytesOfText(key), bytesOfValue(value), { expiry, unixMs });
    }
    await setImmediate();
  }
  return file.finish();
}

/** An empty store. What the caller loads into its staging area becomes the keys of the file. */
class KeyFile {
  readonly #machine = new KvStateMachine();
  readonly redis = this.#machine.store.redis;
  readonly staged = this.#machine.store.staged;
  #clusterId = '';

  begin(head: Extract<StatePart, { kind: 'head' }>): void {
    const { level, nowMs, wallMs } = head.coordination!;
    const { sessionLimit, oneShotLimit } = head;
    this.#clusterId = head.clusterId;
    this.#apply({ kind: 'configure', sessionLimit, oneShotLimit });
    this.#apply({ kind: 'level', level });
    this.#apply({ kind: 'clock', logMs: nowMs, wallMs });
  }

  finish(): ReplacedKeys {
    const machine = this.#machine;
    const effects = new ByteWriter(new Uint8Array(0));
    for (let db = 0; db < REDIS_DATABASES; db++)
      writeEffect(effects, { kind: 'exchange', db, prefix: '', isNativeOnly: false });
    writeEffect(effects, { kind: 'swap', db: REPLACEMENT_DATABASE, otherDb: SAVED_NOTES_DATABASE });
    this.#apply(ownEffects(machine.appliedIdx, effects.finish()));
    const keyCount = machine.store.keyCount + this.redis.keyCount;
    return { keyCount, chunks: chunksOf(machine, this.#clusterId) };
  }

  #apply(command: Command): void {
    this.#machine.apply(this.#machine.appliedIdx, command);
  }
}

/** Returns the number of keys if the location has the whole file of this replacement already. */
export async function countSavedKeys(
  location: string,
  id: string,
  key: EncryptionKey | undefined,
): Promise<number | undefined> {
  const saved = await describeSavedFile(location, key);
  return saved?.id === id ? saved.keyCount : undefined;
}

/** Returns undefined unless the location has the whole file of a replacement. */
export async function describeSavedFile(
  location: string,
  key: EncryptionKey | undefined,
): Promise<{ readonly id: string; readonly keyCount: number } | undefined> {
  const notes = new RedisData();
  let backup: OpenBackup | undefined;
  let keyCount = 0;
  try {
    backup = await openBackup(location, key);
    for (const { part } of readOpenSnapshot(backup.file, backup.name)) {
      keyCount += keyCountOf(part);
      if (part.kind === 'redisKeys' && part.db === SAVED_NOTES_DATABASE) loadRedisPart(notes, part);
    }
    const record = recordOf(notes);
    return record && { id: record.id, keyCount };
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  } finally {
    backup?.file.close();
  }
}

/** Loads a file of replaced keys into memory. */
export async function loadSavedKeys(
  location: string,
  key: EncryptionKey | undefined,
): Promise<KvStateMachine> {
  const machine = new KvStateMachine();
  const { file, name } = await openBackup(location, key);
  try {
    for (const { part, snapshotIdx } of readOpenSnapshot(file, name)) {
      if (part.kind === 'end') machine.endLoading(snapshotIdx);
      else machine.load(part);
      await setImmediate();
    }
  } finally {
    file.close();
  }
  return machine;
}

/** Narrows the keys of a backup to the selection in its notes, if it is a file of replaced keys. */
export function withSavedSelection(data: ImportData, notes: RedisData): ImportData {
  const record = recordOf(notes);
  if (record === undefined) return data;
  const { selection } = parsePlan(record.plan);
  const { prefix } = data.scope;
  const membersOf = (note: string): string[] => {
    const set = notes.database(SAVED_NOTES_DATABASE).get(note)?.value;
    return typeof set === 'object' && set.type === 'set' ? [...set.members()] : [];
  };
  const keptKeys = selection.databases.flatMap((db) =>
    membersOf(keptNoteOf(db)).map((key) => ({ db, key: prefix + key })),
  );
  return {
    ...narrow(data, { ...selection, prefix: prefix + selection.prefix, keptKeys }),
    isSaved: true,
    libraryOwners: membersOf(OWNERS_NOTE),
  };
}

function recordOf(notes: RedisData): { readonly id: string; readonly plan: string } | undefined {
  const record = notes.database(SAVED_NOTES_DATABASE).get('exchanged')?.value;
  if (typeof record !== 'object' || record.type !== 'list') return undefined;
  return { id: record.at(0), plan: record.at(1) };
}

function* chunksOf(machine: KvStateMachine, clusterId: string): Generator<Uint8Array, void> {
  const frozen = machine.freeze();
  const encoder = new SnapshotEncoder(frozen.snapshotIdx);
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    // The encoder reuses its buffer.
    yield new Uint8Array(
      encoder.encode(part.kind === 'head' ? { ...part, clusterId, loggedBytes: 0 } : part),
    );
  }
  yield encoder.end();
}
