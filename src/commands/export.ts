import { setImmediate } from 'node:timers/promises';

import { string as stringArgument } from '@oclif/core/args';
import { boolean, option, string } from '@oclif/core/flags';
import { ClusterCommand, type DirectoryFlags } from '../cli/base/cluster-command.js';
import { snapshotTimeoutFlag } from '../cli/base/flags.js';
import { momentFlags, momentOf, type MomentFlags } from '../cli/base/moment-flags.js';
import { usageError } from '../cli/base/to-omnikv-error.js';
import { counted } from '../cli/terminal/counted.js';
import { noteAgeing } from '../cli/views/render-ageing.js';
import { noteMoment } from '../cli/views/render-archive.js';
import { archiveSource, backupOf, openCatalog } from '../core/archive/index.js';
import { openBackup, openNewSnapshot, sortRecords } from '../core/backup/index.js';
import { errorIdOf, OmnikvError } from '../core/errors.js';
import { isStandardOutput, writeOutput } from '../core/files/index.js';
import {
  EXPORT_FORMATS,
  writePieces,
  writeRecords,
  type ExportFormat,
} from '../core/formats/index.js';
import { printable } from '../core/text.js';

interface ExportFlags extends DirectoryFlags, MomentFlags {
  readonly timeout: number;
  readonly 'keep-deadlines': boolean;
  readonly 'native-only': boolean;
}

export default class Export extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print all keys and values, as JSON Lines or CSV.';
  static override description =
    'The export is one consistent state, in key order: that of the running cluster, or of a backup. ' +
    'omnikv import restores every key, value, kind and remaining TTL from either format. The TTLs ' +
    'in a backup are shortened by its age, and keys that have expired since then are left out. ' +
    'Only JSON Lines can hold the data types, databases and binary keys of Redis.';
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
    format: option({ options: EXPORT_FORMATS })({
      description: 'the format (jsonl, or csv if --output ends in .csv)',
    }),
    output: string({
      description: 'a new file to write; a name that ends in .gz is compressed',
      helpValue: 'FILE',
    }),
    'keep-deadlines': boolean({ description: 'do not shorten TTLs by the age of the backup' }),
    'native-only': boolean({ description: 'leave out the keys that only Redis clients see' }),
    ...momentFlags(),
    timeout: snapshotTimeoutFlag(),
  };

  #keyCount = 0;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Export);
    const { output: path } = flags;
    const format = flags.format ?? (/\.csv(?:\.gz)?$/i.test(path ?? '') ? 'csv' : 'jsonl');
    const isPrinted = path === undefined || isStandardOutput(path);
    if (path === '') throw usageError('export', '--output is empty: it names the file to write');
    if (isPrinted && format === 'csv' && this.output.isJson) {
      throw usageError(
        'export',
        'CSV and --json cannot both use standard output: add --output FILE',
      );
    }
    const texts = this.#texts(args.file, flags, format);
    if (path === undefined) {
      for await (const text of texts) {
        // A write to a file never waits, so signals and write errors need a turn of the event loop.
        await setImmediate();
        // Unlike JSON, CSV leaves control characters as they are.
        await this.output.lines(
          format === 'csv' && this.output.isTerminal ? printable(text) : text,
        );
      }
    } else await this.#write(path, texts);
    if (!isPrinted) this.output.line(`${path}: ${counted(this.#keyCount, 'key')}`);
    this.output.success({ keys: this.#keyCount });
  }

  async #write(path: string, texts: AsyncIterable<string>): Promise<void> {
    const { interruption } = this;
    const chunks = async function* () {
      for await (const text of texts) yield Buffer.from(text);
    };
    interruption.begin();
    try {
      await writeOutput(path, chunks(), {
        isBinary: false,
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

  async *#texts(backup: string | undefined, flags: ExportFlags, format: ExportFormat) {
    const { signal } = this.interruption;
    const { file, name } = await this.#open(backup, flags);
    // Only the TTLs of a backup are shortened by its age. A running cluster has its own clock,
    // which stops while it has no leader.
    const wallMs = backup === undefined || flags['keep-deadlines'] ? undefined : Date.now();
    const sorted = await sortRecords(file, name, { signal, wallMs }).finally(() => file.close());
    const { sorter, pieces, redisKeyCount } = sorted;
    try {
      noteAgeing(this.output, sorted, 'will not be exported');
      this.#keyCount = sorter.count;
      const redisKeys = counted(redisKeyCount, 'Redis key');
      if (redisKeyCount > 0 && flags['native-only']) this.output.note(`left out ${redisKeys}`);
      else if (redisKeyCount > 0) {
        if (format !== 'jsonl') throw cannotHold(redisKeys);
        this.#keyCount += redisKeyCount;
        // These lines come first, so that `import` sees at once that this is no list of operations.
        yield* writePieces(pieces.sorted());
      }
      yield* writeRecords(sorter.sorted(), format);
    } finally {
      sorter.close();
      pieces.close();
    }
  }

  async #open(backup: string | undefined, flags: ExportFlags): ReturnType<typeof openBackup> {
    const moment = momentOf('export', backup, flags);
    if (backup !== undefined && moment !== undefined) {
      const source = await archiveSource(openCatalog(backup), moment);
      noteMoment(this.output, source);
      return await backupOf(source, backup);
    }
    if (backup !== undefined) return await openBackup(backup);
    const options = { deadlineMs: flags.timeout, signal: this.interruption.signal };
    return await openNewSnapshot(this.reachCluster(flags), options);
  }
}

function cannotHold(redisKeys: string): OmnikvError {
  const message = `the data has ${redisKeys} with a type, database or name that CSV cannot hold`;
  return new OmnikvError('OMNIKV_USAGE', `${message}; nothing was exported`, {
    suggestions: ['--format jsonl exports everything', '--native-only leaves those keys out'],
  });
}
