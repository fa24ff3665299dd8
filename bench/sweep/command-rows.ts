/** The rows for the command line. Each counts the command's own CPU time and that of the servers. */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { commandOf, statusOf } from '../omnikv/omnikv-system.ts';
import type { Job, Setting, SweepRow } from './job.ts';
import { commandsOf, fill, INPUTS, jobOf, numbersOf, send, type Command } from './redis-inputs.ts';

interface Steps {
  /** The command that creates the row's input, once. */
  readonly before?: string;
  /** Whether the store has job queues besides its strings. */
  readonly hasJobs?: true;
  /** The Redis commands that precede each run. */
  readonly reset?: readonly Command[];
}

const INTO_EMPTY = { reset: ['FLUSHALL'] };

async function prepareCommand(
  setting: Setting,
  line: string,
  steps: Steps,
): Promise<Job | undefined> {
  const { side, scratch } = setting;
  const run = async (text: string): Promise<string> => {
    const words = text.split(' ').map((word) => word.replace(/^@/, `${scratch}/`));
    return await commandOf(side.rootPath!)(side.directory, ...words);
  };
  const help = await run(`${line.split(' ')[0]} --help`);
  if (line.match(/--[\w-]+/g)?.some((flag) => !help.includes(flag))) return undefined;
  const records = numbersOf(setting).map((n) => [`user:${n}`, `value-${n}`.padEnd(90, '.')]);
  const lines = records.map(([key, value]) => `${JSON.stringify({ key, value })}\n`);
  await writeFile(join(scratch, 'in.jsonl'), lines.join(''));
  await writeFile(join(scratch, 'in.csv'), `key,value\n${records.join('\n')}\n`);
  const client = setting.openRedis();
  const pairs = records.map((record) => record.join(' '));
  await fill(client, [
    ...commandsOf('MSET', pairs),
    ...(steps.hasJobs ? INPUTS.jobs(setting) : []),
  ]);
  if (steps.before !== undefined) await run(steps.before);
  let words = line;
  return {
    run: () => run(words).then(() => 1),
    async reset() {
      if (line.includes('INDEX')) {
        const nodes = await statusOf(side.directory, commandOf(side.rootPath!));
        words = line.replace('INDEX', `${Math.max(...nodes.map((node) => node.appliedIdx))}`);
      }
      await rm(join(scratch, 'out'), { force: true });
      await send(client, steps.reset ?? []);
    },
  };
}

/** A word that begins with `@` names a file in the row's directory. `INDEX` is the first entry of `reset`. */
function command(line: string, steps: Steps = {}): SweepRow {
  const name = `omnikv ${line.replaceAll('@', '')}`;
  return {
    name,
    through: 'command line',
    prepare: (setting) => prepareCommand(setting, line, steps),
  };
}

export const COMMAND_ROWS: readonly SweepRow[] = [
  command('put a 1'),
  command('get user:1 --only-node 1'),
  command('status'),
  command('why'),
  command('metrics', { hasJobs: true }),
  command('queues', { hasJobs: true }),
  command('scan user:1 --limit 100'),
  command('scan user:1 --db 0 --limit 100'),
  command('export --output @out'),
  command('backup @out'),
  command('backup @out --key-file @key', { before: 'keygen @key' }),
  command('rescue @in.omnikv --dry-run --new-authority', { before: 'backup @in.omnikv' }),
  command('import @in.jsonl', INTO_EMPTY),
  command('import @in.csv', INTO_EMPTY),
  command('import @in.rdb', { ...INTO_EMPTY, before: 'export --output @in.rdb' }),
  command('import @in.omnikv', { ...INTO_EMPTY, before: 'backup @in.omnikv' }),
  command('import @in.csv --compare'),
  command('import @in.csv --replace --yes --save @out'),
  command('undo --before INDEX --yes --save @out', {
    hasJobs: true,
    reset: ['FLUSHDB', 'SADD queues q0', `LPUSH queue:q0 ${jobOf(-1)}`],
  }),
];
