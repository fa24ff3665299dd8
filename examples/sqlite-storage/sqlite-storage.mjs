// A Storage for OmniPaxos in a SQLite database, for entries that JSON keeps unchanged.
//
// The database has two files, PATH and PATH-wal. The second holds the newest promises and entries until close().
// Always keep and move both, because SQLite opens the first one alone without an error, and those writes are then lost.
//
// Batches collect in one open transaction, where reads already see them, and a flush commits it. So call
// server.durable(await storage.flush()) in your loop. node:sqlite blocks the event loop during that commit.
import { accessSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { MemoryStorage, OmnikvError } from 'omnikv';

// The exclusive lock keeps a second server away from the file. macOS needs fullfsync to reach the disk.
const SETTINGS = `
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = FULL;
  PRAGMA fullfsync = ON`;

const TABLES = `
  CREATE TABLE state (json TEXT NOT NULL, holder TEXT);
  CREATE TABLE log (idx INTEGER PRIMARY KEY, json TEXT NOT NULL);
  CREATE TABLE snapshots (idx INTEGER PRIMARY KEY, bytes BLOB)`;

function infoOf(snapshotIdx, bytes) {
  return { snapshotIdx, layout: 1, digest: crc32(bytes), chunkCount: 1, sizeBytes: bytes.length };
}

export class SqliteStorage {
  durablePosition = 0;
  failure = undefined;
  #db;
  #statements = new Map();
  #state;
  #position = 0;

  /** Creates the storage of a new server. Throws if the file exists. */
  static create(path) {
    writeFileSync(path, '', { flag: 'wx' });
    const db = new DatabaseSync(path);
    db.exec(`${SETTINGS}; BEGIN; ${TABLES}`);
    const emptyState = new MemoryStorage().state();
    db.prepare('INSERT INTO state (json) VALUES (?)').run(JSON.stringify(emptyState));
    db.exec('COMMIT');
    return new SqliteStorage(db);
  }

  /** Throws if the file is missing, because a server that has lost its promises must not vote again. */
  static open(path) {
    accessSync(path);
    const db = new DatabaseSync(path);
    // A process that died in a commit may have left it readable but not synced. The checkpoint syncs it.
    db.exec(`${SETTINGS}; PRAGMA wal_checkpoint(FULL)`);
    return new SqliteStorage(db);
  }

  constructor(db) {
    this.#db = db;
    this.#state = JSON.parse(this.#sql('SELECT json FROM state').get().json);
  }

  get isUsed() {
    return this.#state.promise.configurationId > 0;
  }

  state() {
    return structuredClone(this.#state);
  }

  holdToMembership(pid, membership, isJoining = false) {
    const { holder } = this.#sql('SELECT holder FROM state').get();
    const given = { pid, ...membership, isJoining };
    if (holder === null) {
      this.#write(() => this.#sql('UPDATE state SET holder = ?').run(JSON.stringify(given)));
    } else if (!isDeepStrictEqual(JSON.parse(holder), given)) {
      throw new OmnikvError('OMNIKV_CONFIG_CHANGED', `the data was written with ${holder}`);
    }
  }

  holdToClusterName(clusterName) {
    // A database from before this method existed has no such table.
    this.#write(() => this.#db.exec('CREATE TABLE IF NOT EXISTS cluster (name TEXT NOT NULL)'));
    const name = this.#sql('SELECT name FROM cluster').get()?.name;
    if (name === undefined) {
      this.#write(() => this.#sql('INSERT INTO cluster VALUES (?)').run(clusterName));
    } else if (name !== clusterName) {
      const message = `the data belongs to the cluster "${name}", not to "${clusterName}"`;
      const suggestions = [
        "Check the server's path and clusterName.",
        `If "${name}" was mistyped at this server's first start, run: UPDATE cluster SET name = 'NAME'`,
        'To rename the cluster, stop all its servers, and run that statement in the database of each.',
      ];
      throw new OmnikvError('OMNIKV_CONFIG_CHANGED', message, { suggestions });
    }
  }

  get logId() {
    return this.#state.logId;
  }

  /** The identity must be durable at once. Committing the waiting batches with it does no harm. */
  setLogId(logId) {
    this.#state.logId = logId;
    this.#write(() => {
      this.#sql('UPDATE state SET json = ?').run(JSON.stringify(this.#state));
      this.#db.exec('COMMIT');
    });
  }

  sizeOf(entry) {
    return Buffer.byteLength(JSON.stringify(entry));
  }

  entries(fromIdx, toIdx, maxBytes = Infinity) {
    const { compactedIdx, acceptedIdx } = this.#state;
    if (fromIdx < compactedIdx || fromIdx > toIdx || toIdx > acceptedIdx) {
      throw new RangeError(`${fromIdx}..${toIdx} is outside ${compactedIdx}..${acceptedIdx}`);
    }
    const rows = this.#sql('SELECT json FROM log WHERE idx >= ? AND idx < ? ORDER BY idx');
    const entries = [];
    let sizeBytes = 0;
    for (const { json } of rows.iterate(fromIdx, toIdx)) {
      sizeBytes += Buffer.byteLength(json);
      if (sizeBytes > maxBytes && entries.length > 0) break;
      entries.push(JSON.parse(json));
    }
    return entries;
  }

  submit(batch) {
    this.#write(() => {
      for (const operation of batch) Object.assign(this.#state, this.#apply(operation));
      this.#sql('UPDATE state SET json = ?').run(JSON.stringify(this.#state));
    });
    return ++this.#position;
  }

  async flush() {
    this.#write(() => this.#db.exec('COMMIT'));
    this.durablePosition = this.#position;
    return this.durablePosition;
  }

  startFlush(done) {
    this.flush().then(
      (position) => done({ kind: 'durable', position }),
      (error) => done({ kind: 'failed', error }),
    );
  }

  /** The previous snapshot stays until a `setSnapshot` operation names this one. */
  async saveSnapshot(snapshotIdx, bytes) {
    const insert = this.#sql('INSERT OR REPLACE INTO snapshots VALUES (?, ?)');
    const info = infoOf(snapshotIdx, bytes);
    this.#write(() => insert.run(snapshotIdx, bytes));
    await this.flush();
    return info;
  }

  async loadSnapshot() {
    const { snapshotIdx } = this.#state;
    if (snapshotIdx === 0) return undefined;
    const row = this.#sql('SELECT bytes FROM snapshots WHERE idx = ?').get(snapshotIdx);
    // node:sqlite may store an empty array as NULL.
    const bytes = row.bytes ?? new Uint8Array();
    return { info: infoOf(snapshotIdx, bytes), bytes };
  }

  hasSnapshot(snapshotIdx) {
    return this.#sql('SELECT 1 FROM snapshots WHERE idx = ?').get(snapshotIdx) !== undefined;
  }

  async close() {
    await this.flush().finally(() => this.abandon());
  }

  /** Closes the file without a commit, which discards the batches since the last flush. */
  abandon() {
    this.#db.close();
  }

  /** Changes the tables, and returns the fields of the state that change. */
  #apply(operation) {
    switch (operation.kind) {
      case 'appendOnPrefix': {
        const { fromIdx, entries } = operation;
        this.#sql('DELETE FROM log WHERE idx >= ?').run(fromIdx);
        const insert = this.#sql('INSERT INTO log VALUES (?, ?)');
        entries.forEach((entry, at) => insert.run(fromIdx + at, JSON.stringify(entry)));
        return { acceptedIdx: fromIdx + entries.length };
      }
      case 'setSnapshot': {
        const { snapshotIdx, compactedIdx } = operation;
        this.#sql('DELETE FROM log WHERE idx < ?').run(compactedIdx);
        this.#sql('DELETE FROM snapshots WHERE idx < ?').run(snapshotIdx);
        const acceptedIdx = Math.max(this.#state.acceptedIdx, snapshotIdx);
        return { snapshotIdx, compactedIdx, acceptedIdx };
      }
      case 'setPromise':
        return { promise: operation.ballot };
      case 'setAcceptedRound':
        return { acceptedRound: operation.ballot };
      case 'setDecidedRound':
        return { decidedRound: operation.ballot };
      case 'setDecidedIdx':
        return { decidedIdx: operation.idx };
      case 'setConfiguration':
        return { configuration: operation.configuration };
      default:
        throw new Error(`unknown operation ${operation.kind}`);
    }
  }

  /** The first error is final, so that half a batch is never committed. */
  #write(change) {
    if (this.failure !== undefined) throw this.failure;
    try {
      if (!this.#db.isTransaction) this.#db.exec('BEGIN');
      change();
    } catch (error) {
      this.failure = error;
      throw error;
    }
  }

  #sql(text) {
    if (!this.#statements.has(text)) this.#statements.set(text, this.#db.prepare(text));
    return this.#statements.get(text);
  }
}
