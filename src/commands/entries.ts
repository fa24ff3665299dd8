import { boolean, string } from '@oclif/core/flags';
import { locateDamage } from '../core/base/advice/index.ts';
import { reachOwnBucket, readingKey } from '../features/backup/cli/directory-access.ts';
import { counted } from '../cli/terminal/counted.ts';
import { nodesArgument, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import { indexFlag } from '../cli/base/flags.ts';
import { keyFileFlag, keyOf, type KeyFileFlags } from '../features/backup/cli/key-file-flag.ts';
import { clusterFlag, historyFlag } from '../features/backup/cli/moment-flags.ts';
import { LogCommand } from '../cli/log-command.ts';
import type { LogTarget } from '../cli/log-command.ts';
import type { LogContents } from '../cli/views/log-contents.ts';
import { renderTable } from '../cli/terminal/output.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { renderChanges, renderRanges } from '../features/backup/cli/render-archive.ts';
import { isArchive, openCatalog } from '../features/backup/archive/index.ts';
import { isArchiveLocation } from '../features/backup/object-store/index.ts';
import { collectStatus } from '../core/admin/index.ts';
import { OmnikvError } from '../core/base/errors.ts';

const SELECTOR = /^(?:[\d,]+|all|leader|followers|random|minority|down)$/;

const ARCHIVE_FLAGS = ['key', 'flushes', 'check', 'history', 'cluster', 'key-file'] as const;

interface ArchiveQuery extends KeyFileFlags, DirectoryFlags {
  readonly history?: number | undefined;
  readonly cluster?: string | undefined;
  readonly flushes: boolean;
  readonly key?: string | undefined;
  readonly check: boolean;
  readonly fromIdx: number;
  readonly toIdx: number;
}

export default class Entries extends LogCommand {
  static override readonly effect = 'reads';
  static override summary = "Show the entries in the nodes' logs, or search an archive.";
  static override description =
    'Reads the log files, asks the running nodes what is decided, and changes nothing. The files ' +
    'of a stopped node may show its last decided entries as "accepted". A write that failed, such as ' +
    'a cas that found another value, is an entry too, because the nodes evaluate it after it is ' +
    'decided. For an archive, the command shows the ranges of time that can be restored. ' +
    '--flushes lists when databases were flushed, and --key when one key changed.';
  static override examples = [
    '<%= config.bin %> entries 1',
    '<%= config.bin %> entries 1 --from 2 --to 5 --json',
  ];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'an archive (directory or s3://), or which nodes (all)',
    }),
  };
  static override flags = {
    from: indexFlag({ description: 'the first index' }),
    to: indexFlag({ description: 'the last index, exclusive' }),
    key: string({ description: 'in an archive, list the changes of this key', helpValue: 'KEY' }),
    flushes: boolean({ description: 'in an archive, list flushes, swaps and replacements' }),
    check: boolean({ description: 'verify all files of an archive, and its latest state' }),
    history: historyFlag(),
    cluster: clusterFlag(),
    ...keyFileFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Entries);
    const range = { fromIdx: flags.from ?? 0, toIdx: flags.to ?? Number.MAX_SAFE_INTEGER };
    if (range.fromIdx > range.toIdx) throw usageError('entries', '--from is greater than --to');
    const [path, ...others] = args.nodes ?? [];
    await reachOwnBucket(this.output, flags, path);
    // A selector such as `1` or `all` may also be the name of an unrelated directory.
    const isPath = path !== undefined && !SELECTOR.test(path);
    if (
      path !== undefined &&
      others.length === 0 &&
      (isPath ? await isArchiveLocation(path) : isArchive(path))
    ) {
      await this.#showArchive(path, { ...flags, ...range });
      return;
    }
    if (
      ARCHIVE_FLAGS.some((name) => (flags[name] ?? false) !== false) ||
      path?.includes('/') === true
    ) {
      const found = path === undefined ? 'none is named' : `${args.nodes!.join(' ')} is not one`;
      throw usageError('entries', `this needs the directory of an archive, and ${found}`);
    }
    const cluster = this.findCluster(flags);
    const [{ inspectLog }, { decidedIdxOf, gatherLog }] = await Promise.all([
      import('../core/log/storage/index.ts'),
      import('../cli/views/log-contents.ts'),
    ]);
    const nodes: JsonObject[] = [];
    const targets = await this.targets(cluster, args.nodes ?? []);
    const { nodes: views } = targets.some(({ isRunning }) => isRunning)
      ? await this.step('asking the nodes', () => collectStatus(cluster))
      : { nodes: [] };
    for (const target of targets) {
      const status = views.find(({ pid }) => pid === target.pid)?.status;
      const contents = gatherLog(inspectLog(target.files), range);
      const decidedIdx = decidedIdxOf(contents.state, status);
      nodes.push(await this.#show(target, contents, decidedIdx));
      if (status === undefined && decidedIdx < (contents.state?.acceptedIdx ?? 0))
        this.output.note(`node ${target.pid} gave no answer, so an accepted entry may be decided`);
      if (contents.problem !== undefined) {
        const { file, offset, what } = contents.problem;
        throw new OmnikvError('OMNIKV_CORRUPT_DATA', `${file} at offset ${offset}: ${what}`, {
          suggestions: [locateDamage(target.pid)],
        });
      }
    }
    this.output.success({ nodes });
  }

  async #showArchive(path: string, query: ArchiveQuery): Promise<void> {
    const { key, flushes, check, history } = query;
    const isSearch = key !== undefined || flushes;
    if ([key !== undefined, flushes, check].filter(Boolean).length > 1)
      throw usageError('entries', 'use only one of --key, --flushes and --check');
    if (history !== undefined && !isSearch)
      throw usageError('entries', '--history goes with --key or --flushes');
    const catalog = await openCatalog(path, readingKey(await keyOf(query), query), query.cluster);
    if (isSearch) this.output.success(await renderChanges(this.output, catalog, { ...query, key }));
    else {
      const { answer, error } = await renderRanges(this.output, catalog, check);
      this.conclude(answer, error);
    }
  }

  async #show(target: LogTarget, contents: LogContents, decidedIdx: number): Promise<JsonObject> {
    const { entryToJson, entryToLine } = await import('../cli/views/log-entry.ts');
    const { entries, segmentCount, recordCount, state, tornBytes } = contents;
    const { acceptedIdx = 0, snapshotIdx = 0, compactedIdx = 0 } = state ?? {};
    this.output.line(
      `node ${target.pid}: decided 0..${decidedIdx}, accepted 0..${acceptedIdx}, ` +
        `${counted(recordCount, 'record')} in ${counted(segmentCount, 'segment')}`,
    );
    if (snapshotIdx > 0) {
      this.output.line(`a snapshot holds 0..${snapshotIdx}; the log begins at ${compactedIdx}`);
    }
    const rows = entries.map((entry) => [
      String(entry.index),
      entry.index < decidedIdx ? 'decided' : 'accepted',
      entryToLine(entry),
    ]);
    for (const row of renderTable(rows)) this.output.line(row);
    if (tornBytes > 0) this.output.note(`node ${target.pid}: the last write was torn`);
    const counts = { segmentCount, recordCount, decidedIdx, acceptedIdx, tornBytes };
    const { pid, isRunning } = target;
    return {
      pid,
      isRunning,
      ...counts,
      snapshotIdx,
      compactedIdx,
      entries: entries.map(entryToJson),
    };
  }
}
