import { featureFlags } from '../cli/extension/command-feature.ts';
import { writeAnswer } from '../cli/operations/operation-outcome.ts';
import type { StoreFlags } from '../cli/operations/store-command.ts';
import type { VersionedValue } from '../core/client/index.ts';
import {
  VerbCommand,
  argsOf,
  flagsOf,
  onlyNodeFlag,
  readCommand,
} from '../cli/operations/verb-command.ts';
import { GET, metaAnswer } from '../cli/verbs/get.ts';
import { COMMAND_FEATURES } from '../features/commands.ts';

export default class Get extends VerbCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print the value of a key.';
  static override description =
    'A read is linearizable: it sees every put that ended before it began. --consistency local ' +
    'reads the state of one node, however old it is. --meta also lists the nodes that have the value. ' +
    'With --db, a collection has one element per line, and a large one is read page by page, ' +
    'with a default timeout of 1m for each.';
  static override examples = [
    '<%= config.bin %> get key',
    '<%= config.bin %> get key --meta',
    '<%= config.bin %> get counter --default 0',
    '<%= config.bin %> get key --consistency local --node 2',
  ];
  static override args = argsOf(GET);
  static override flags = flagsOf(GET, {
    ...featureFlags(COMMAND_FEATURES, 'get'),
    'only-node': onlyNodeFlag(),
  });

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Get);
    const { key = '' } = args;
    const openClient = () => {
      this.isLong = true;
      return this.openClient(flags);
    };
    for (const { get } of COMMAND_FEATURES) {
      const result = await get?.begin(flags, { output: this.output, key, flags, openClient });
      if (result === undefined) continue;
      this.output.success(result);
      return;
    }
    const operation = readCommand(GET, flags, [key]);
    let answer = await this.answerTo(operation, flags);
    const found = answer.found?.[0];
    if (operation.showsMeta && found !== undefined) {
      const nodes = await this.#nodesWith(found, flags);
      answer = {
        ...metaAnswer(found, ['nodes', nodes.join(', ')]),
        json: { ...answer.json, nodes },
      };
    }
    writeAnswer(this.output, operation, answer);
  }

  /** Returns the nodes that have decided this value. A version is the log index of the write. */
  async #nodesWith({ version }: VersionedValue, flags: StoreFlags): Promise<readonly number[]> {
    const { collectStatus } = await import('../core/admin/status/cluster-status.ts');
    const { nodes } = await collectStatus(this.reachCluster(flags), {
      timeoutMs: flags.timeout,
    });
    return nodes.filter(({ status }) => (status?.decidedIdx ?? 0) > version).map(({ pid }) => pid);
  }
}
