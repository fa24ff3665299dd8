/**
 * The file with the keys that a replacement has taken out of a cluster. It is a backup of only those
 * keys. It also has the notes of the replacement, so that importing it with --replace selects the same
 * keys again, and removes no others.
 */

import { setImmediate } from 'node:timers/promises';

import { ByteWriter } from '../../base/codec/byte-writer.js';
import { OmnikvError } from '../../base/errors.js';
import { KvStateMachine } from '../../logic/kv/kv-state-machine.js';
import {
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
  SAVED_NOTES_DATABASE,
} from '../../logic/kv/model/format-constants.js';
import { ownEffects, type Command } from '../../logic/kv/operations/command.js';
import { writeEffect } from '../../logic/kv/redis/effect-codec.js';
import { RedisData } from '../../logic/kv/redis/redis-data.js';
import { belongsToReplacement, keptNoteOf } from '../../logic/kv/redis/replacement.js';
import { loadRedisPart } from '../../logic/kv/redis/snapshot-parts.js';
import { SnapshotEncoder } from '../../logic/wire/snapshot-codec.js';
import { openBackup, type OpenBackup } from '../backup/open-backup.js';
import { readOpenSnapshot } from '../backup/read-snapshot.js';
import { keyCountOf } from '../backup/take-backup.js';
import type { EncryptionKey } from '../object-store/index.js';
import { OWNERS_NOTE } from '../../logic/kv/redis/libraries.js';
import type { ImportData } from './import-data.js';
import { parsePlan } from './replacement-client.js';
import { narrow } from './selection.js';

interface ReplacedKeys {
  readonly keyCount: number;
  /** The chunks of the file. */
  readonly chunks: Iterable<Uint8Array>;
}

/** Takes the replaced keys from a snapshot of the cluster, by exchanging them into an empty store. */
export async function replacedKeysIn(
  { file, name }: OpenBackup,
  id: string,
): Promise<ReplacedKeys> {
  const machine = new KvStateMachine();
  const { store } = machine;
  const apply = (command: Command): unknown => machine.apply(machine.appliedIdx, command);
  let clusterId = '';
  for (const { part } of readOpenSnapshot(file, name)) {
    if (part.kind === 'head') {
      const { level, nowMs, wallMs } = part.coordination!;
      ({ clusterId } = part);
      apply({
        kind: 'configure',
        sessionLimit: part.sessionLimit,
        oneShotLimit: part.oneShotLimit,
      });
      apply({ kind: 'level', level });
      apply({ kind: 'clock', logMs: nowMs, wallMs });
    } else if (part.kind === 'redisKeys' && belongsToReplacement(part.db))
      loadRedisPart(store.redis, part);
    await setImmediate();
  }
  const effects = new ByteWriter(new Uint8Array(0));
  for (let db = 0; db < REDIS_DATABASES; db++)
    writeEffect(effects, { kind: 'exchange', db, prefix: '', isNativeOnly: false });
  writeEffect(effects, { kind: 'swap', db: REPLACEMENT_DATABASE, otherDb: SAVED_NOTES_DATABASE });
  apply(ownEffects(machine.appliedIdx, effects.finish()));
  if (recordOf(store.redis)?.id !== id) {
    throw new OmnikvError(
      'OMNIKV_CLUSTER_BUSY',
      'another command has already saved or discarded the replaced keys',
    );
  }
  return { keyCount: store.keyCount + store.redis.keyCount, chunks: chunksOf(machine, clusterId) };
}

/** Returns the number of keys if the location has the whole file of this replacement already. */
export async function countSavedKeys(
  location: string,
  id: string,
  key: EncryptionKey | undefined,
): Promise<number | undefined> {
  const notes = new RedisData();
  let backup: OpenBackup | undefined;
  let keyCount = 0;
  try {
    backup = await openBackup(location, key);
    for (const { part } of readOpenSnapshot(backup.file, backup.name)) {
      keyCount += keyCountOf(part);
      if (part.kind === 'redisKeys' && part.db === SAVED_NOTES_DATABASE) loadRedisPart(notes, part);
    }
    return recordOf(notes)?.id === id ? keyCount : undefined;
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  } finally {
    backup?.file.close();
  }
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
