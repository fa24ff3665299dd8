/** The rows for the command line. Each counts the command's own CPU time and that of the servers. */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { commandOf } from '../omnikv/omnikv-system.js';
import type { Job, Setting, SweepRow } from './job.js';
import { commandsOf, fill, numbersOf } from './redis-inputs.js';

interface Steps {
  /** The command that creates the row's input, once. */
  readonly before?: string;
  /** Whether the store is emptied before each run. */
  readonly isIntoEmpty?: boolean;
}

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
  await fill(client, commandsOf('MSET', pairs));
  if (steps.before !== undefined) await run(steps.before);
  return {
    run: () => run(line).then(() => 1),
    async reset() {
      await rm(join(scratch, 'out'), { force: true });
      if (steps.isIntoEmpty === true) await client.call('FLUSHALL');
    },
  };
}

/** A word that begins with `@` names a file in the row's directory. */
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
  command('status'),
  command('why'),
  command('metrics'),
  command('queues'),
  command('scan user:1 --limit 100'),
  command('export --output @out'),
  command('backup @out'),
  command('import @in.jsonl', { isIntoEmpty: true }),
  command('import @in.csv', { isIntoEmpty: true }),
  command('import @in.rdb', { isIntoEmpty: true, before: 'export --output @in.rdb' }),
  command('import @in.omnikv', { isIntoEmpty: true, before: 'backup @in.omnikv' }),
  command('import @in.csv --compare'),
  command('import @in.csv --replace --yes'),
];
