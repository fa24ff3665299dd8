import { resolve } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { string as stringArgument } from '@oclif/core/args';
import { boolean, option, string } from '@oclif/core/flags';
import {
  nearbyDirectories,
  reachOwnBucket,
  readingKey,
  writingKey,
} from '../features/backup/cli/directory-access.ts';
import { ClusterCommand, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import { snapshotTimeoutFlag } from '../cli/base/flags.ts';
import { applyBucketFlags, bucketFlags } from '../features/backup/cli/bucket-flags.ts';
import { keyFileFlag, keyOf } from '../features/backup/cli/key-file-flag.ts';
import { momentFlags, momentOf, type MomentFlags } from '../features/backup/cli/moment-flags.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { counted } from '../cli/terminal/counted.ts';
import { noteAgeing, noteSkew } from '../features/backup/cli/render-ageing.ts';
import { noteMoment } from '../features/backup/cli/render-archive.ts';
import { archiveSource, backupOf, openCatalog } from '../features/backup/archive/index.ts';
import { nodeSource, openBackup, openCurrentState } from '../features/backup/snapshots/index.ts';
import { advice, again } from '../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../core/base/errors.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../core/base/limits.ts';
import { workingDirectory } from '../core/base/platform/surroundings.ts';
import { isStandardOutput, makePrivateIfNew } from '../core/files/index.ts';
import {
  checkOverwrite,
  isBucketUrl,
  isEncryptedName,
  writeFileAt,
  type EncryptionKey,
  type ReadingKey,
} from '../features/backup/object-store/index.ts';
import {
  EXPORT_FORMATS,
  isExport,
  writeExport,
  writeRdb,
} from '../features/transfer/formats/index.ts';
import { LISTPACK_FORMS, type ListpackForm } from '../features/redis/rdb/index.ts';
import { printable } from '../core/base/text.ts';
import {
  describeLibraries,
  nameOfLibrary,
  SHARED,
  sortRecords,
  type OwnedLibrary,
} from '../features/transfer/import/index.ts';
import {
  describeKey,
  readLeaderClock,
  type KeyPiece,
} from '../features/redis/key-readers/index.ts';

const FORMATS = [...EXPORT_FORMATS, 'rdb'] as const;
const FIELD_TTLS_WARNING =
  'some hash fields have a TTL, so only Redis 7.4 or later and omnikv load this file, and Valkey does not';

type Format = (typeof FORMATS)[number];

interface ExportFlags extends DirectoryFlags, MomentFlags {
  readonly from?: string | undefined;
  readonly timeout: number;
  readonly 'keep-deadlines': boolean;
  readonly 'native-only': boolean;
  readonly 'skip-unsupported': boolean;
  readonly listpacks: ListpackForm | undefined;
}

export default class Export extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print all keys and values, as JSON Lines, CSV or RDB.';
  static override description =
    'The export is one consistent state, in key order: that of the running cluster, a backup or ' +
    'an archive. omnikv import reads each format. The TTLs in a backup are shortened by its age, ' +
    'and keys that have expired since then are left out. JSON Lines keeps every key, value, kind ' +
    'and deadline. CSV cannot hold the data types, databases and binary keys of Redis. RDB ' +
    'stores numbers, text and bytes alike as strings. It is the format of dump.rdb, which Redis ' +
    '7.0 or later and Valkey load. If a hash field has a TTL, the file needs Redis 7.4 or later, ' +
    'and Valkey cannot load it.';
  static override examples = [
    '<%= config.bin %> export > data.ndjson',
    '<%= config.bin %> export --format csv',
    '<%= config.bin %> export monday.omnikv --output monday.csv.gz',
  ];
  static override args = {
    file: stringArgument({
      description: 'a backup or an archive to read instead of the cluster; - is standard input',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    format: option({ options: FORMATS })({
      description: 'the format (jsonl, unless --output ends in .csv or .rdb)',
    }),
    output: string({
      description: 'a new file; .gz compresses it, and .age encrypts it',
      helpValue: 'FILE',
    }),
    overwrite: boolean({
      description: 'replace the file in one step, if it is an earlier export in this format',
      dependsOn: ['output'],
    }),
    from: string({
      description: 'read the data directory of a stopped node instead',
      helpValue: 'DIR',
    }),
    'keep-deadlines': boolean({ description: 'let each TTL that was left count from the import' }),
    'native-only': boolean({ description: 'leave out the keys that only Redis clients see' }),
    'skip-unsupported': boolean({
      description: 'leave out the libraries that the format cannot hold',
    }),
    listpacks: option({ options: LISTPACK_FORMS })({
      description: 'old or new: the form of streams in RDB; needed only if export asks for it',
    }),
    ...momentFlags(),
    ...keyFileFlag(),
    'no-encrypt': boolean({ description: 'with --key-file: write plain data to a bucket' }),
    ...bucketFlags(),
    timeout: snapshotTimeoutFlag(),
  };

  #key: ReadingKey | undefined;
  #outputKey: EncryptionKey | undefined;
  #keyCount = 0;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Export);
    const format = flags.format ?? formatOfName(flags.output ?? '');
    const path = flags.output ?? (format === 'rdb' ? '-' : undefined);
    const isPrinted = path === undefined || isStandardOutput(path);
    if (path === '') throw usageError('export', '--output is empty: it names the file to write');
    if (flags.from === '' || (flags.from !== undefined && args.file !== undefined))
      throw usageError('export', '--from names a data directory, and excludes FILE');
    if (isPrinted && format !== 'jsonl' && this.output.isJson) {
      throw usageError(
        'export',
        `${format.toUpperCase()} and --json cannot both use standard output: add --output FILE`,
      );
    }
    if (isPrinted) makePrivateIfNew();
    applyBucketFlags(flags, path);
    await reachOwnBucket(this.output, flags, args.file);
    const given = await keyOf(flags, this.output);
    this.#key = readingKey(given, flags);
    if (isEncryptedName(path ?? '')) {
      const isLive = (args.file ?? flags.from) === undefined;
      const layout = isLive ? this.reachCluster(flags).layout : nearbyDirectories(flags)[0];
      this.#outputKey = await writingKey(given, {}, layout, path);
    } else if (given !== undefined) {
      const rule = 'an export is encrypted only if --output ends in .age';
      if (args.file === undefined) throw usageError('export', `--key-file has no effect: ${rule}`);
      if (isBucketUrl(path ?? '') && !flags['no-encrypt']) throw plainUpload(path!, rule);
    }
    const chunks = this.#chunks(args.file, flags, format);
    if (path === undefined) {
      for await (const text of chunks as AsyncIterable<string>) {
        // A write to a file never waits, so signals and write errors need a turn of the event loop.
        await setImmediate();
        // Unlike JSON, CSV leaves control characters as they are.
        await this.output.lines(
          format === 'csv' && this.output.isTerminal ? printable(text) : text,
        );
      }
    } else await this.#write(path, chunks, { format, mayOverwrite: flags.overwrite });
    if (!isPrinted) this.output.line(`${path}: ${counted(this.#keyCount, 'key')}`);
    this.output.success({ keys: this.#keyCount });
  }

  async #write(
    path: string,
    chunks: AsyncIterable<string | Uint8Array>,
    { format, mayOverwrite }: { readonly format: Format; readonly mayOverwrite: boolean },
  ): Promise<void> {
    const { interruption } = this;
    const bytes = async function* () {
      for await (const chunk of chunks)
        yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    };
    interruption.begin();
    try {
      const overwrites =
        mayOverwrite &&
        (await checkOverwrite(path, this.#outputKey, async (input) =>
          (await isExport(input, format)) ? undefined : `it is not an export as ${format}`,
        ));
      await writeFileAt(path, bytes(), {
        key: this.#outputKey,
        isBinary: format === 'rdb',
        overwrites,
        signal: interruption.signal,
        note: (text) => this.output.note(text),
      });
    } catch (error) {
      // A closed pipe also counts as an interruption, and has the better explanation.
      if (errorIdOf(error) === 'OMNIKV_IO') throw error;
      throw interruption.error('export was interrupted', ['Run the same command again.']) ?? error;
    } finally {
      interruption.end();
    }
  }

  async *#chunks(backup: string | undefined, flags: ExportFlags, format: Format) {
    const { signal } = this.interruption;
    const { file, name } = await this.#open(backup, flags);
    // Only the TTLs of a backup are shortened by its age. A running cluster has its own clock,
    // which stops while it has no leader.
    const nowMs = Date.now();
    const isLive = (backup ?? flags.from) === undefined;
    const wallMs = isLive || flags['keep-deadlines'] ? undefined : nowMs;
    const options = { signal, wallMs, withDeadlines: !flags['keep-deadlines'] };
    const sorted = await sortRecords(file, name, options).finally(() => file.close());
    const { sorter, pieces, redisKeyCount } = sorted;
    try {
      noteAgeing(this.output, sorted, 'will not be exported');
      this.#keyCount = sorter.count;
      const redisKeys = counted(redisKeyCount, 'Redis key');
      const hasPieces = redisKeyCount > 0 && !flags['native-only'];
      if (hasPieces) this.#keyCount += redisKeyCount;
      else if (redisKeyCount > 0) this.output.note(`left out ${redisKeys}`);
      if (hasPieces && format === 'csv') throw cannotHold(redisKeys);
      const libraries = this.#exportable(sorted.libraries, format, flags);
      if (format === 'rdb') {
        const withFieldTtls = hasPieces && pieces.hasFieldTtls;
        if (withFieldTtls) this.output.warn(FIELD_TTLS_WARNING);
        const hasTtls = withFieldTtls || sorted.expiringKeyCount > 0;
        yield* writeRdb(sorter.sorted(), hasPieces ? pieces.sorted() : [], {
          nowMs: isLive && hasTtls ? await this.#toLeaderTime(nowMs, flags) : nowMs,
          withFieldTtls,
          libraries: libraries.map(({ code }) => code),
          chooseForm: (key) => flags.listpacks ?? rejectUnknownForm(key),
        });
        return;
      }
      const count = libraries.length + (hasPieces ? pieces.count : 0) + sorter.count;
      const named = libraries.map((each) => ({ ...each, name: nameOfLibrary(each.code) }));
      const content = { count, libraries: named, records: sorter.sorted() };
      yield* writeExport({ ...content, pieces: hasPieces ? pieces.sorted() : [] }, format);
    } finally {
      sorter.close();
      pieces.close();
    }
  }

  /** RDB has absolute deadlines, which a slow clock on this host would move into the past. */
  async #toLeaderTime(localMs: number, flags: ExportFlags): Promise<number> {
    const { signal } = this.interruption;
    const client = await this.reachCluster(flags).connect();
    try {
      const clock = await readLeaderClock(client, {
        deadlineMs: DEFAULT_COMMAND_TIMEOUT_MS,
        signal,
      });
      noteSkew(this.output, clock());
      return localMs + clock() - Date.now();
    } catch (error) {
      if (signal.aborted || errorIdOf(error) === undefined) throw error;
      this.output.note(
        "no leader has reported its time, so the deadlines of keys follow this machine's clock",
      );
      return localMs;
    } finally {
      client.close();
    }
  }

  /** RDB has no owners, so every user of the next server would run a private library (G62). */
  #exportable(all: readonly OwnedLibrary[], format: Format, flags: ExportFlags): OwnedLibrary[] {
    const fits = ({ owner }: OwnedLibrary): boolean =>
      !flags['native-only'] && (format === 'jsonl' || (format === 'rdb' && owner === SHARED));
    const omitted = all.filter((library) => !fits(library));
    if (omitted.length === 0) return [...all];
    if (!flags['native-only'] && !flags['skip-unsupported']) {
      const message = `${format.toUpperCase()} cannot hold ${describeLibraries(omitted)}; nothing was exported`;
      throw new OmnikvError('OMNIKV_USAGE', message, {
        suggestions: [
          'A backup or an export as JSON Lines has all libraries.',
          advice`To export the rest: ${again({ 'skip-unsupported': true })}`,
        ],
      });
    }
    this.output.note(`left out ${describeLibraries(omitted)}`);
    return all.filter(fits);
  }

  async #open(backup: string | undefined, flags: ExportFlags): ReturnType<typeof openBackup> {
    const moment = await momentOf('export', backup, flags);
    if (backup !== undefined && moment !== undefined) {
      const source = await archiveSource(
        await openCatalog(backup, this.#key, flags.cluster),
        moment,
      );
      noteMoment(this.output, source);
      return await backupOf(source, backup);
    }
    if (flags.from !== undefined) {
      const source = await nodeSource(resolve(workingDirectory(), flags.from));
      return await backupOf(source, source.path);
    }
    if (backup !== undefined) return await openBackup(backup, this.#key);
    const options = { deadlineMs: flags.timeout, signal: this.interruption.signal };
    const note = (text: string): void => this.output.note(text);
    return await openCurrentState(this.reachCluster(flags), { ...options, note });
  }
}

function formatOfName(path: string): Format {
  return (
    (/\.(csv|rdb)(?:\.gz)?(?:\.age)?$/.exec(path.toLowerCase())?.[1] as Format | undefined) ??
    'jsonl'
  );
}

function cannotHold(redisKeys: string): OmnikvError {
  const message = `the data has ${redisKeys} with a type, database or name that CSV cannot hold`;
  return new OmnikvError('OMNIKV_USAGE', `${message}; nothing was exported`, {
    suggestions: [
      '--format jsonl and --format rdb export everything',
      '--native-only leaves those keys out',
    ],
  });
}

/** A server crashes when it reads a stream in the form that it does not expect. */
function rejectUnknownForm(key: Pick<KeyPiece, 'db' | 'key'>): never {
  const message = `${printable(describeKey(key))} has a string of a length that servers store in two ways, so the file depends on the server that will load it`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      advice`For Redis 7.0 or 7.2: ${again({ listpacks: 'old' })}`,
      advice`For Redis 8.8 or Valkey 9.1: ${again({ listpacks: 'new' })}`,
    ],
  });
}

/** The user may expect `--key-file` to encrypt the upload too, as it does for a backup. */
function plainUpload(url: string, rule: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `the bucket would get plain data: ${rule}`, {
    suggestions: [
      advice`To encrypt the export: ${again({ output: `${url}.age` })}`,
      advice`To upload plain data: ${again({ 'no-encrypt': true })}`,
    ],
  });
}
