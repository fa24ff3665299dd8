/**
 * The settings of a persistent log, as a plain object or step by step as in the tutorial.
 *
 * It must never touch a disk: everything is checked when the storage is created or opened.
 */

import { OmnikvError } from '../../errors.js';
import { DEFAULT_SEGMENT_BYTES, MAX_SEGMENT_BYTES, MIN_SEGMENT_BYTES } from '../../limits.js';
import type {
  DirectFiles,
  DirectoryGuard,
  FileSystem,
  LargeFiles,
  Logger,
  Random,
  Scheduler,
  SyncPace,
} from '../../platform/ports/index.js';
import type { EntryCodec } from './entry-codec.js';

/** How the log lies on the disk. */
export interface LogOptionFields {
  /** The bytes of one segment file, filled with zeros ahead of use. Default 8 MiB, at least 4 KiB. */
  readonly segmentBytes?: number;
  /** `never` skips the fdatasync of each flush: a power cut then loses acknowledged entries. */
  readonly sync?: 'always' | 'never';
}

/** `LogOptionFields` with its defaults filled in. */
export class LogOptions implements LogOptionFields {
  readonly segmentBytes: number;
  readonly sync: 'always' | 'never';

  /** What is left out gets its default. */
  constructor(fields: LogOptionFields = {}) {
    this.segmentBytes = fields.segmentBytes ?? DEFAULT_SEGMENT_BYTES;
    this.sync = fields.sync ?? 'always';
  }
}

/** Whose data it is. Random if not given to `create`; checked by `open` if given. */
export interface StorageIdentity {
  /** 128 bits as 32 hexadecimal digits; dashes as in a UUID are ignored. */
  readonly clusterId: string;
  readonly pid: number;
}

/** What the storage needs of the machine. */
export interface StoragePorts {
  readonly fileSystem: FileSystem;
  readonly guard: DirectoryGuard;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly logger?: Logger | undefined;
  /** Default: no flush holds the calling thread. */
  readonly syncPace?: SyncPace | undefined;
  /** For one log. Default: the segments are written through the page cache. */
  readonly directFiles?: DirectFiles | undefined;
  /** For snapshots. Default: they are written through the page cache. */
  readonly largeFiles?: LargeFiles | undefined;
}

/** Where and how a log is kept. */
export interface PersistentStorageSettings<T> {
  /** A directory for this log alone; `create` makes it. */
  readonly path: string;
  readonly logOptions?: LogOptionFields | undefined;
  /** How entries become bytes. Default: `jsonCodec()`. */
  readonly codec?: EntryCodec<T> | undefined;
  readonly identity?: StorageIdentity | undefined;
  /** Bytes of entries kept in memory; older ones are read from the segments. Default 16 MiB. */
  readonly tailCacheBytes?: number | undefined;
  /** The text of the LOCK file, for people who wonder who holds the directory. */
  readonly lockText?: string | undefined;
}

export interface PersistentStorageOptions<T> extends PersistentStorageSettings<T> {
  readonly ports: StoragePorts;
  /** Copy arguments and results, because the owner may change them. omnikv's own nodes never do. */
  readonly isCopying?: boolean | undefined;
}

/** The settings of a log, step by step. A plain object of the same fields will do as well. */
export class PersistentStorageConfig<T> implements PersistentStorageSettings<T> {
  logOptions: LogOptionFields | undefined;
  codec: EntryCodec<T> | undefined;
  identity: StorageIdentity | undefined;
  #path: string | undefined;

  /** The path may come later, by `setPath`. */
  constructor(settings: Partial<PersistentStorageSettings<T>> = {}) {
    this.#path = settings.path;
    this.logOptions = settings.logOptions;
    this.codec = settings.codec;
    this.identity = settings.identity;
  }

  get path(): string {
    if (this.#path !== undefined) return this.#path;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', 'the persistent storage has no path', {
      suggestions: ['Call setPath(path) first.'],
    });
  }

  /** A directory for this log alone. */
  setPath(path: string): this {
    this.#path = path;
    return this;
  }

  /** Segments and syncing. */
  setCommitlogOptions(logOptions: LogOptionFields): this {
    this.logOptions = logOptions;
    return this;
  }

  /** How entries become bytes. */
  setCodec(codec: EntryCodec<T>): this {
    this.codec = codec;
    return this;
  }

  /** Whose data it is. */
  setIdentity(identity: StorageIdentity): this {
    this.identity = identity;
    return this;
  }
}

/** Checked options, every default filled in. */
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
