import { string } from '@oclif/core/args';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { renderTable } from '../../cli/terminal/output.ts';
import { scanKey } from '../../cli/terminal/render-value.ts';
import { keyToWord } from '../../cli/views/render-changes.ts';
import { formatDuration } from '../../core/base/text.ts';
import type { ListedTicket } from '../../core/store/wire/client-messages.ts';

const HEADER = ['LOCK', 'STATE', 'TICKET', 'FENCE', 'LIMIT', 'EXPIRES', 'LABEL'];

export default class LockList extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'Show the holders and waiters of locks, in queue order.';
  static override description =
    'EXPIRES is the time after which a holder or waiter is removed, unless it renews its TTL.';
  static override examples = [
    '<%= config.bin %> lock list',
    '<%= config.bin %> lock list jobs: --json',
  ];
  static override args = {
    prefix: string({ description: 'only locks whose names begin with this', ignoreStdin: true }),
  };
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(LockList);
    const { prefix = '' } = args;
    const { tickets, hasMore } = await this.withClient(flags, (client) =>
      client.send({ kind: 'locks', prefix, consistency: 'linearizable' }),
    );
    if (tickets.length > 0) {
      for (const line of renderTable([HEADER, ...tickets.map(rowOf)])) this.output.line(line);
    } else if (this.output.isTerminal) this.output.note('no lock is held');
    if (hasMore)
      this.output.note(`only the first ${tickets.length} are shown; a prefix selects others`);
    this.output.success({
      tickets: tickets.map(({ id, fence = null, ...rest }) => {
        return { ...rest, ticket: id, state: stateOf(fence ?? undefined), fence };
      }),
      hasMore,
    });
  }
}

function stateOf(fence: number | undefined): string {
  return fence === undefined ? 'waiting' : 'held';
}

function rowOf({ name, id, fence, limit, timeLeftMs, label }: ListedTicket): readonly string[] {
  const numbers = [id, fence ?? '-', limit].map(String);
  return [keyToWord(name), stateOf(fence), ...numbers, formatDuration(timeLeftMs), scanKey(label)];
}
