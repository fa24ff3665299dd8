/**
 * The settings of a persistent log, as a plain object or as a builder.
 *
 * Nothing here accesses the disk. The settings are validated when the storage is created or opened.
 */

import { OmnikvError } from '../../../base/errors.ts';
import {
  DEFAULT_SEGMENT_BYTES,
  MAX_SEGMENT_BYTES,
  MIN_SEGMENT_BYTES,
} from '../../../base/limits.ts';
import { rejectUnknownOptions } from '../../../base/unknown-options.ts';
import type { AsyncFiles } from '../../../base/platform/ports/async-files.ts';
import type {
  DirectFiles,
  DirectoryGuard,
  FileSystem,
  LargeFiles,
  Logger,
  Random,
  Scheduler,
  SyncPace,
} from '../../../base/platform/ports/index.ts';
import type { EntryCodec } from './entry-codec.ts';

/** How the log is written to disk. */
export interface LogOptionFields {
  /** The size of a segment file, which is zero-filled before use. Default 8 MiB, at least 4 KiB. */
  readonly segmentBytes?: number;
  /** `never` skips the fdatasync of each flush: a power cut then loses acknowledged entries. */
  readonly sync?: 'always' | 'never';
}

/** `LogOptionFields` with its defaults filled in. */
export class LogOptions implements LogOptionFields {
  readonly segmentBytes: number;
  readonly sync: 'always' | 'never';

  /**
   * Omitted fields get their defaults. A path, which the Rust crate's tutorial passes, gives all
   * defaults: the log is always stored in the path of its `PersistentStorageConfig`.
   */
  constructor(fieldsOrPath: LogOptionFields | string = {}) {
    const fields = typeof fieldsOrPath === 'string' ? {} : fieldsOrPath;
    rejectUnknownOptions('logOptions', fields, ['segmentBytes', 'sync']);
    this.segmentBytes = fields.segmentBytes ?? DEFAULT_SEGMENT_BYTES;
    // A JavaScript program may pass any value, such as `true`. Only `never` gives up durability.
    this.sync = fields.sync === 'never' ? 'never' : 'always';
  }
}

/**
 * The owner of the data. `create` stores it (by default a random cluster id), and `open` checks it
 * if it is given.
 */
export interface StorageIdentity {
  /** 128 bits as 32 hexadecimal digits; dashes as in a UUID are ignored. */
  readonly clusterId: string;
  readonly pid: number;
}

/** The system services that the storage uses. */
export interface StoragePorts {
  readonly fileSystem: FileSystem;
  readonly guard: DirectoryGuard;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly logger?: Logger | undefined;
  /**
   * Decides when a sync may block the calling thread. By default no flush waits for the disk there.
   */
  readonly syncPace?: SyncPace | undefined;
  /** While this returns true, every write is synced even with `sync: 'never'`. */
  readonly isSyncForced?: (() => boolean) | undefined;
  /** Direct I/O for the segments of one log. By default they go through the page cache. */
  readonly directFiles?: DirectFiles | undefined;
  /** Direct I/O for snapshots. By default they go through the page cache. */
  readonly largeFiles?: LargeFiles | undefined;
  /**
   * Moves the remaining disk calls of an open log to other threads. By default the calling thread
   * makes small writes to the page cache, creates files and queries the free space.
   */
  readonly asyncFiles?: AsyncFiles | undefined;
}

/** Where and how a log is stored. */
export interface PersistentStorageSettings<T> {
  /** A directory that only this log uses. `create` creates it. */
  readonly path: string;
  readonly logOptions?: LogOptionFields | undefined;
  /** Converts entries to bytes and back. Default: `jsonCodec()`. */
  readonly codec?: EntryCodec<T> | undefined;
  readonly identity?: StorageIdentity | undefined;
  /** Bytes of entries kept in memory; older ones are read from the segments. Default 16 MiB. */
  readonly tailCacheBytes?: number | undefined;
  /** The text of the LOCK file, which tells a person which process holds the directory. */
  readonly lockText?: string | undefined;
}

/** Throws OMNIKV_INVALID_CONFIG for a field that `PersistentStorageSettings` lacks. */
export function rejectUnknownSettings(settings: object): void {
  const known = ['path', 'logOptions', 'codec', 'identity', 'tailCacheBytes', 'lockText'];
  rejectUnknownOptions('PersistentStorage', settings, known);
}

/** A builder for the settings of a log. A plain object with the same fields works too. */
export class PersistentStorageConfig<T> implements PersistentStorageSettings<T> {
  logOptions: LogOptionFields | undefined;
  codec: EntryCodec<T> | undefined;
  identity: StorageIdentity | undefined;
  tailCacheBytes?: number | undefined;
  lockText?: string | undefined;
  #path: string | undefined;

  /** The path may be omitted here and set later with `setPath`. */
  constructor(settings: Partial<PersistentStorageSettings<T>> = {}) {
    rejectUnknownSettings(settings);
    this.#path = settings.path;
    this.logOptions = settings.logOptions;
    this.codec = settings.codec;
    this.identity = settings.identity;
    this.tailCacheBytes = settings.tailCacheBytes;
    this.lockText = settings.lockText;
  }

  get path(): string {
    if (this.#path !== undefined) return this.#path;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', 'the persistent storage has no path', {
      suggestions: ['Call setPath(path) first.'],
    });
  }

  /** Sets the data directory, which only this log may use. */
  setPath(path: string): this {
    this.#path = path;
    return this;
  }

  /** Sets the segment size and whether flushes are synced. */
  setCommitlogOptions(logOptions: LogOptionFields): this {
    this.logOptions = logOptions;
    return this;
  }

  /** Sets the codec that converts entries to bytes and back. */
  setCodec(codec: EntryCodec<T>): this {
    this.codec = codec;
    return this;
  }

  /** Sets the cluster and node that own the data. */
  setIdentity(identity: StorageIdentity): this {
    this.identity = identity;
    return this;
  }
}

/** Fills in the defaults and validates `segmentBytes`. Throws OMNIKV_INVALID_CONFIG. */
export function resolveLogOptions(fields: LogOptionFields | undefined): LogOptions {
  const options = new LogOptions(fields);
  const { segmentBytes } = options;
  const isInRange = segmentBytes >= MIN_SEGMENT_BYTES && segmentBytes <= MAX_SEGMENT_BYTES;
  if (Number.isInteger(segmentBytes) && segmentBytes % 8 === 0 && isInRange) return options;
  throw new OmnikvError(
    'OMNIKV_INVALID_CONFIG',
    `segmentBytes is ${segmentBytes}; it must be a multiple of 8 from ${MIN_SEGMENT_BYTES} to ${MAX_SEGMENT_BYTES}`,
    { suggestions: ['Choose a size in that range, or omit segmentBytes.'] },
  );
}
