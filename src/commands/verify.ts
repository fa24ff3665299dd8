/**
 * omnikv verify: checks that all running nodes have the same state (exit 0 equal, 1 different, 2
 * undecided).
 *
 * With --files, it checks logs and snapshots as recovery would, without changing them.
 */

import { boolean } from '@oclif/core/flags';
import { omnikv, replaceNodes } from '../core/base/advice/index.ts';
import { counted } from '../cli/terminal/counted.ts';
import { nodesArgument, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import { timeoutFlag } from '../cli/base/flags.ts';
import { LogCommand, type LogTarget } from '../cli/log-command.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { renderVerify, verifyError, verifyToJson } from '../cli/views/render-verify.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { verifyCluster } from '../core/admin/index.ts';
import { OmnikvError } from '../core/base/errors.ts';

export default class Verify extends LogCommand {
  static override readonly effect = 'reads';
  static override summary = 'Compare the states of all nodes, or check their files.';
  static override description =
    'Compares digests that all running nodes compute at the same entry, of a store of any size, while writes continue. Exit ' +
    'status: 0 equal, 1 different, 2 cannot tell (a node is behind or does not answer, or the time was too short). ' +
    '--files reads logs and snapshots, also of nodes that are down, and changes nothing: 65 is damage. ' +
    'A torn last write is not damage: a crash can leave one, and recovery truncates it.';
  static override examples = [
    '<%= config.bin %> verify --timeout 30s --json',
    '<%= config.bin %> verify --files',
    '<%= config.bin %> verify --files 2 --json',
  ];
  static override args = {
    nodes: nodesArgument({ isRequired: false, meaning: 'with --files, which nodes (all)' }),
  };
  static override flags = {
    files: boolean({ description: 'check logs and snapshots instead' }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Verify);
    if (flags.files) await this.#verifyFiles(flags, args.nodes ?? []);
    else if (args.nodes === undefined) await this.#verifyStates(flags);
    else throw usageError('verify', 'verify compares all running nodes; NODES goes with --files');
  }

  async #verifyStates(flags: DirectoryFlags & { readonly timeout: number }): Promise<void> {
    const cluster = this.reachCluster(flags);
    const report = await this.step('comparing the nodes', async (onStep) => {
      return await verifyCluster(cluster, { timeoutMs: flags.timeout, onStep });
    });
    renderVerify(this.output, report);
    this.conclude(verifyToJson(report), verifyError(report));
  }

  async #verifyFiles(flags: DirectoryFlags, selectors: readonly string[]): Promise<void> {
    const cluster = this.findCluster(flags, 'verify --files');
    const nodes: JsonObject[] = [];
    const errors: OmnikvError[] = [];
    for (const target of await this.targets(cluster, selectors)) {
      const { answer, error } = await this.#verifyLog(target);
      nodes.push(answer);
      if (error !== undefined) errors.push(error);
    }
    this.conclude({ nodes }, errors[0]);
  }

  async #verifyLog(target: LogTarget): Promise<{ answer: JsonObject; error?: OmnikvError }> {
    const { verifyFiles } = await import('../features/backup/snapshots/index.ts');
    const { pid, isRunning } = target;
    try {
      const found = verifyFiles(target.files);
      const { snapshotIdx } = found.state;
      const counts = [
        counted(found.entryCount, 'entry', 'entries'),
        counted(found.recordCount, 'record'),
        counted(found.segmentCount, 'segment'),
        ...(snapshotIdx > 0 ? [`snapshot of 0..${snapshotIdx}`] : []),
      ];
      this.output.line(`node ${pid}: ${found.verdict}, ${counts.join(', ')}`);
      for (const { file, offset, what } of found.problems) {
        const place = what.startsWith(file) ? '' : `${file} at offset ${offset}: `;
        this.output.line(`  ${place}${what}`);
      }
      const answer = { pid, isRunning, ...found };
      if (found.verdict !== 'corrupt') return { answer };
      const what = found.problems.at(-1)?.what ?? 'the log is damaged';
      const error = new OmnikvError('OMNIKV_CORRUPT_DATA', `node ${pid}: ${what}`, {
        suggestions: [replaceNodes(pid), omnikv`explain OMNIKV_CORRUPT_DATA`],
      });
      return { answer, error };
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      this.output.line(`node ${pid}: ${error.message}`);
      return { answer: { pid, isRunning, verdict: 'unreadable', problem: error.message }, error };
    }
  }
}
