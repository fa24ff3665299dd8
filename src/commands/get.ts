/**
 * omnikv get: prints a value and nothing else.
 */

import { boolean } from '@oclif/core/flags';
import { writeAnswer } from '../cli/operations/operation-outcome.js';
import { renderTable } from '../cli/terminal/output.js';
import { valueToLine, versionedToJson } from '../cli/terminal/render-value.js';
import type { VersionedValue } from '../core/client/index.js';
import { collectStatus } from '../core/admin/index.js';
import { VerbCommand, argsOf, flagsOf, readCommand } from '../cli/operations/verb-command.js';
import { GET } from '../cli/verbs/reads.js';

export default class Get extends VerbCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print the value of a key.';
  static override description =
    'A read is linearizable: it sees every put that ended before it began. --consistency local ' +
    'reads the state of one node, however old it is.';
  static override examples = [
    '<%= config.bin %> get key',
    '<%= config.bin %> get key --meta',
    '<%= config.bin %> get counter --default 0',
    '<%= config.bin %> get key --consistency local --node 2',
  ];
  static override args = argsOf(GET);
  static override flags = flagsOf(
    GET,
    { meta: boolean({ description: 'print kind and version, and which nodes have it' }) },
    'default',
  );

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Get);
    const operation = readCommand(GET, flags, [args.key ?? '']);
    const answer = await this.answerTo(operation, flags);
    if (flags.meta && answer.found !== undefined) {
      this.#answerWithMeta(operation.key, answer.found, await this.#nodesWith(answer.found, flags));
    } else writeAnswer(this.output, operation, answer);
  }

  /** A version is the place of its change in the log. */
  async #nodesWith(
    { version }: VersionedValue,
    flags: { readonly dir: string | undefined; readonly timeout: number },
  ): Promise<readonly number[]> {
    const { nodes } = await collectStatus(this.findCluster(flags), {
      timeoutMs: flags.timeout,
    });
    return nodes.filter(({ status }) => (status?.decidedIdx ?? 0) > version).map(({ pid }) => pid);
  }

  #answerWithMeta(key: string, found: VersionedValue, nodes: readonly number[]): void {
    this.output.success({ key, value: versionedToJson(found), nodes });
    const rows = [
      ['value', valueToLine(found.value)],
      ['kind', found.value.kind === 'u64' ? 'number' : found.value.kind],
      ['version', String(found.version)],
      ['nodes', nodes.join(', ')],
    ];
    for (const row of renderTable(rows)) this.output.line(row);
  }
}
