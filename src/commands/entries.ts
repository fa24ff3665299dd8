import { boolean, string } from '@oclif/core/flags';
import { counted } from '../cli/terminal/counted.js';
import { nodesArgument } from '../cli/base/cluster-command.js';
import { indexFlag } from '../cli/base/flags.js';
import { isDirectory } from '../cli/base/moment-flags.js';
import { LogCommand } from '../cli/log-command.js';
import type { LogTarget } from '../cli/log-command.js';
import type { LogContents } from '../cli/views/log-contents.js';
import { renderTable } from '../cli/terminal/output.js';
import type { JsonObject } from '../cli/terminal/output.js';
import { usageError } from '../cli/base/to-omnikv-error.js';
import { renderKeyChanges, renderRanges } from '../cli/views/render-archive.js';
import { isArchive, openCatalog } from '../core/tools/archive/index.js';
import { OmnikvError } from '../core/base/errors.js';

const SELECTOR = /^(?:[\d,]+|all|leader|followers|random|minority|down)$/;

interface ArchiveQuery {
  readonly key?: string | undefined;
  readonly check: boolean;
  readonly fromIdx: number;
  readonly toIdx: number;
}

export default class Entries extends LogCommand {
  static override readonly effect = 'reads';
  static override summary = "Show the entries in the nodes' logs, or search an archive.";
  static override description =
    'Reads the files without asking the node, and never repairs. "accepted" is what the files do not ' +
    'yet know to be decided. A write that was rejected, such as a cas that found another value, is an ' +
    'entry as well: the nodes evaluate it after it is decided. For the directory of an archive, it shows the ' +
    'ranges of time that can be restored, or with --key when that key changed, flushes included.';
  static override examples = [
    '<%= config.bin %> entries 1',
    '<%= config.bin %> entries 1 --from 2 --to 5 --json',
  ];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'the directory of an archive, or which nodes (all)',
    }),
  };
  static override flags = {
    from: indexFlag({ description: 'the first index' }),
    to: indexFlag({ description: 'the last index, exclusive' }),
    key: string({ description: 'of an archive, list the changes of this key', helpValue: 'KEY' }),
    check: boolean({ description: 'of an archive, verify the checksums of all files' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Entries);
    const range = { fromIdx: flags.from ?? 0, toIdx: flags.to ?? Number.MAX_SAFE_INTEGER };
    if (range.fromIdx > range.toIdx) throw usageError('entries', '--from is greater than --to');
    const [path, ...others] = args.nodes ?? [];
    // A selector such as `1` or `all` may also be the name of an unrelated directory.
    const isPath = path !== undefined && !SELECTOR.test(path);
    if (
      path !== undefined &&
      others.length === 0 &&
      (isPath ? isDirectory(path) : isArchive(path))
    ) {
      await this.#showArchive(path, { ...flags, ...range });
      return;
    }
    if (flags.key !== undefined || flags.check || path?.includes('/') === true) {
      const found = path === undefined ? 'none is named' : `${args.nodes!.join(' ')} is not one`;
      throw usageError('entries', `this needs the directory of an archive, and ${found}`);
    }
    const cluster = this.findCluster(flags);
    const [{ inspectLog }, { gatherLog }] = await Promise.all([
      import('../core/io/storage/index.js'),
      import('../cli/views/log-contents.js'),
    ]);
    const nodes: JsonObject[] = [];
    for (const target of await this.targets(cluster, args.nodes ?? [])) {
      const contents = gatherLog(inspectLog(target.files), range);
      nodes.push(await this.#show(target, contents));
      if (contents.problem !== undefined) {
        const { file, offset, what } = contents.problem;
        throw new OmnikvError('OMNIKV_CORRUPT_DATA', `${file} at offset ${offset}: ${what}`, {
          suggestions: [`omnikv verify --files ${target.pid}`],
        });
      }
    }
    this.output.success({ nodes });
  }

  async #showArchive(path: string, { key, check, fromIdx, toIdx }: ArchiveQuery): Promise<void> {
    if (key !== undefined && check) throw usageError('entries', 'use either --key or --check');
    const catalog = openCatalog(path);
    if (key === undefined) {
      const { answer, error } = await renderRanges(this.output, catalog, check);
      this.conclude(answer, error);
    } else
      this.output.success(await renderKeyChanges(this.output, catalog, { key, fromIdx, toIdx }));
  }

  async #show(target: LogTarget, contents: LogContents): Promise<JsonObject> {
    const { entryToJson, entryToLine } = await import('../cli/views/log-entry.js');
    const { entries, segmentCount, recordCount, state, tornBytes } = contents;
    const { decidedIdx = 0, acceptedIdx = 0, snapshotIdx = 0, compactedIdx = 0 } = state ?? {};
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
