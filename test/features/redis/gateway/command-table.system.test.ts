/** COMMAND and the manual's list of commands derive from the command table. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, test } from 'vitest';

import { COMMAND_GROUPS } from '../../../../src/features/redis/engine/model/command-groups.ts';
import { parseReplies, type Exchange, type WireReply } from '../engine/differential/exchange.ts';
import { withRealRedis, type RedisVersion } from '../engine/differential/real-redis.ts';
import { IS_RECORDING, readRecording, writeRecording } from '../engine/differential/recording.ts';
import { COMMAND_RIGHTS } from './command-rights.ts';
import { GatewayHarness } from './gateway-harness.ts';
import { encodeArguments } from './resp-streams.ts';

const harness = new GatewayHarness();
const omnikv: Exchange = async (commands) => {
  const bytes = commands.map((args) => encodeArguments(args)).join('');
  return parseReplies(await harness.ask(harness.connect(), bytes))[0];
};

/** Returns the lines that Redis has given for these commands. */
async function recorded(
  name: string,
  commands: string[][],
  linesOf: (replies: WireReply[]) => string[],
  version: RedisVersion = '7.2',
): Promise<string[]> {
  if (IS_RECORDING) {
    writeRecording(
      name,
      commands,
      linesOf(await withRealRedis(2, (redis) => redis(commands), version)),
    );
  }
  return readRecording(name, commands);
}

const itemsOf = (reply: WireReply | undefined): WireReply[] => (reply as WireReply[]).slice(1);

/** The other flags describe states that omnikv lacks, or rights and limits in which it differs. */
const COMPARED_FLAGS = /^\+(?:write|readonly|denyoom|pubsub|blocking|fast|no_auth|movablekeys)$/;

function describeAll([all]: WireReply[]): string[] {
  return itemsOf(all).flatMap((command) => {
    const [name, arity, flags, first, last, step, categories, , specs, subcommands] =
      itemsOf(command);
    const compared = itemsOf(flags).filter((flag) => COMPARED_FLAGS.test(String(flag)));
    const withoutNotes = itemsOf(specs).map((spec) => itemsOf(spec).slice(-6));
    const risks = itemsOf(categories).filter((each) => /admin|dangerous/.test(String(each)));
    const line = [name, arity, compared, risks, first, last, step, withoutNotes]
      .flat(9 as 1)
      .join(' ');
    return [line, ...describeAll([subcommands!])];
  });
}

test('COMMAND gives the arity, flags and key specifications of Redis', async () => {
  const nameOf = (line: string): string => line.slice(1, line.indexOf(' '));
  const linesOf = (replies: WireReply[]): string[] => describeAll(replies).sort();
  // Redis 8 is the reference only for the commands that 7.2 lacks.
  const lines = [
    ...(await recorded('command-info-valkey', [['COMMAND', 'INFO', 'delifeq']], linesOf, 'valkey')),
    ...(await recorded('command-info-8', [['COMMAND']], linesOf, '8')),
    ...(await recorded('command-info', [['COMMAND']], linesOf)),
  ];
  const ofRedis = new Map(lines.map((line) => [nameOf(line), line]));
  // A Redis server has no SENTINEL, and SAVE does nothing in omnikv.
  const ours = describeAll(await omnikv([['COMMAND']])).filter(
    (line) => !/^(?:sentinel|save)\b/.test(nameOf(line)),
  );
  expect(ours).toEqual(ours.map((line) => ofRedis.get(nameOf(line))));
});

test('COMMAND GETKEYS finds the keys in the example of every command', async () => {
  const examples = [
    ...COMMAND_RIGHTS.readsKeys,
    ...COMMAND_RIGHTS.writesKeys,
    ...COMMAND_RIGHTS.watches,
  ].map((line) => line.split(' '));
  const replies = await omnikv(examples.map((args) => ['COMMAND', 'GETKEYS', ...args]));
  examples.forEach((args, at) => {
    const keys = args.filter((word) => /^@\w+$/.test(word)).map((key) => `$${key}`);
    const expected =
      keys.length > 0 ? [`*${keys.length}`, ...keys] : '-ERR The command has no key arguments';
    expect.soft(replies[at], args.join(' ')).toEqual(expected);
  });
});

test('COMMAND GETKEYSANDFLAGS agrees with Redis on movable keys and on bad arguments', async () => {
  const commands = `
    eval s 2 a b c, eval s 0, eval s 3 a, evalsha_ro s 1 a, zunionstore d 2 a b weights 1 2, zunionstore d 3 a b,
    lmpop 0 a left, lmpop x a left, blmpop 0 2 a b left, xread count 1 streams a b 0 0, xread streams a b 0, xread count 1 x,
    xreadgroup group streams streams streams a >, sort a by store get store store b store c, sort_ro a by b,
    georadius a 0 0 1 m store b, georadiusbymember a store 1 m storedist b, mset a 1 b 2, bitop and d a b, lmove a b left left,
    object encoding a, object help, object, xgroup create a g 0, get, get a b, ping, none, config|get a, spublish c m,
    set a get, set a 1 nx, set a 1 GET, bitfield a, bitfield a overflow sat get u8 0, bitfield a get u8, bitfield a get u8 0 set u8 0 1`
    .split(',')
    .map((line) => ['COMMAND', 'GETKEYSANDFLAGS', ...line.trim().split(' ')]);
  const linesOf = (replies: WireReply[]) =>
    replies.map((reply, at) => `${commands[at]!.slice(2).join(' ')}: ${String(reply)}`);
  expect(linesOf(await omnikv(commands))).toEqual(
    await recorded('command-getkeys', commands, linesOf, '7.4'),
  );
});

test('the manual lists the commands of the table (npm run generate -- redis)', () => {
  const rows = Object.entries(COMMAND_GROUPS).map(([key, { title }]) => {
    const names = harness.gateway.commands
      .filter(({ group }) => group === key)
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .map(({ name, subcommands = {} }) => {
        const words = Object.keys(subcommands).filter((word) => word !== 'help');
        return `\`${name}\`${words.length > 0 ? ` (${words.join(', ')})` : ''}`.toUpperCase();
      });
    return `| ${title} | ${names.join(' ')} |\n`;
  });
  const table = `| Group | Commands |\n|---|---|\n${rows.join('')}`;
  const path = join(import.meta.dirname, '../../../../docs/reference/redis-commands.md');
  const pattern = /^\| Group \| Commands \|\n(?:\|.*\n)+/m;
  if (IS_RECORDING) writeFileSync(path, readFileSync(path, 'utf8').replace(pattern, table));
  expect(pattern.exec(readFileSync(path, 'utf8'))?.[0]).toBe(table);
});
