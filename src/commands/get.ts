import { databaseFlag } from '../cli/base/flags.ts';
import { writeAnswer } from '../cli/operations/operation-outcome.ts';
import type { StoreFlags } from '../cli/operations/store-command.ts';
import type { VersionedValue } from '../core/client/index.ts';
import { collectStatus } from '../core/admin/index.ts';
import {
  VerbCommand,
  argsOf,
  flagsOf,
  onlyNodeFlag,
  readCommand,
} from '../cli/operations/verb-command.ts';
import { GET, metaAnswer } from '../cli/verbs/get.ts';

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
    db: databaseFlag('read a key of any type in this database', ['node']),
    'only-node': onlyNodeFlag(),
  });

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Get);
    const { db } = flags;
    if (db !== undefined) {
      // A collection is read page by page.
      this.isLong = true;
      const { printKey, withExchange } = await import('../features/redis/cli/database-reads.ts');
      // The verb would reject a long or empty name, which a Redis key may have.
      const fallback = flags.default as string | undefined;
      const request = { db, key: args.key ?? '', fallback, showsMeta: flags.meta === true };
      const result = await withExchange(await this.openClient(flags), flags, (exchange) =>
        printKey(this.output, exchange, request),
      );
      this.output.success(result);
      return;
    }
    const operation = readCommand(GET, flags, [args.key ?? '']);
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
    const { nodes } = await collectStatus(this.reachCluster(flags), {
      timeoutMs: flags.timeout,
    });
    return nodes.filter(({ status }) => (status?.decidedIdx ?? 0) > version).map(({ pid }) => pid);
  }
}
