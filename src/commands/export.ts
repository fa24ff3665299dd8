/**
 * omnikv export: all keys and values as lines of JSON, which omnikv import stores again.
 */

import { resolve } from 'node:path';

import { string } from '@oclif/core/args';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { snapshotTimeoutFlag } from '../cli/base/flags.js';
import { valueToJson } from '../cli/terminal/render-value.js';
import { toJson } from '../cli/terminal/output.js';
import {
  openNewSnapshot,
  readItems,
  readOpenSnapshot,
  type ReadPart,
  readSnapshot,
} from '../core/backup/index.js';
import { nodeFileSystem } from '../core/platform/node/node-file-system.js';
import { workingDirectory } from '../core/platform/surroundings.js';

/** So many lines are written together. */
const LINES_AT_ONCE = 1_000;

export default class Export extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print all keys and values, one a line, as JSON.';
  static override description =
    'One consistent state, in the order of the keys: of the running cluster, or of a file of omnikv ' +
    'backup. Each line is a put that omnikv import runs, in this cluster or another one.';
  static override examples = [
    '<%= config.bin %> export > data.ndjson',
    '<%= config.bin %> export monday.omnikv',
    '<%= config.bin %> import data.ndjson --dir other',
  ];
  static override args = {
    file: string({ description: 'a file of omnikv backup (the cluster)', ignoreStdin: true }),
  };
  static override flags = { timeout: snapshotTimeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Export);
    if (args.file !== undefined) {
      await this.#print(readSnapshot(nodeFileSystem, resolve(workingDirectory(), args.file)));
      return;
    }
    const cluster = this.findCluster(flags);
    const { path, file } = await openNewSnapshot(cluster, { deadlineMs: flags.timeout });
    try {
      await this.#print(readOpenSnapshot(file, path));
    } finally {
      file.close();
    }
  }

  async #print(parts: Iterable<ReadPart>): Promise<void> {
    let lines = '';
    let count = 0;
    for (const { key, value } of readItems(parts)) {
      lines += `${toJson({ op: 'put', key, value: valueToJson(value) })}\n`;
      count += 1;
      if (count % LINES_AT_ONCE !== 0) continue;
      await this.output.lines(lines);
      lines = '';
    }
    if (lines !== '') await this.output.lines(lines);
    this.output.success({ keys: count });
  }
}
