/** No command exceeds the rights of its user: directly, in MULTI, in a script or in a function. */

import { beforeAll, describe, expect, it } from 'vitest';

import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import { COMMAND_RIGHTS, SEED } from './command-rights.ts';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

type Args = readonly string[];

/** The script tries to hide a rejection, which must discard it all the same. */
const SCRIPT = 'return redis.pcall(unpack(ARGV))';
const LIBRARY = `#!lua name=rights\nredis.register_function('run', function(_, ARGV) ${SCRIPT} end)`;
const WAYS = {
  directly: (args: Args) => [args],
  'in MULTI': (args: Args) => [['multi'], args, ['exec']],
  'in a script': (args: Args) => [['eval', SCRIPT, '0', ...args]],
  'in a function': (args: Args) => [['fcall', 'run', '0', ...args]],
};

/** The examples use the last prefix, and the foreign `bank:` sorts between the other two. */
const SEVERAL = { prefix: 'banks:', prefixes: ['banks:', 'ban:', 'shop:'] };

let gateway: SimulatedGateway;
let authOfDatabase1: string;
let owner: TestConnection;
let users: Record<
  'writer' | 'reader' | 'shop' | 'several' | 'inDatabase1' | 'noFlush',
  TestConnection
>;

beforeAll(async () => {
  gateway = new SimulatedCluster('rights', { nodeCount: 1 }).startGateway();
  owner = gateway.connect();
  authOfDatabase1 = await gateway.addUser('one', { db: 1 });
  await owner.run(['function', 'load', LIBRARY]);
  users = {
    noFlush: await gateway.logIn(await gateway.addUser('careful', { isFlushDenied: true })),
    writer: await gateway.logIn(await gateway.addUser('writer')),
    reader: await gateway.logIn(await gateway.addUser('reader', { role: 'reader' })),
    shop: await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' })),
    several: await gateway.logIn(await gateway.addUser('several', SEVERAL)),
    inDatabase1: await gateway.logIn(authOfDatabase1),
  };
});

/** The word at `foreignAt` gets another prefix than that of the user shop. */
function argumentsOf(line: string, foreignAt = -1): Args {
  return line.split(' ').map((word, at) => word.replace('@', at === foreignAt ? 'bank:' : 'shop:'));
}

function withEachNameForeign(line: string): Args[] {
  return line.split(' ').flatMap((word, at) => (word.includes('@') ? [argumentsOf(line, at)] : []));
}

async function seed(): Promise<void> {
  const commands = ['shop:', 'bank:'].flatMap((to) => SEED.map((line) => line.replace('@', to)));
  await owner.run('flushall', ...commands);
}

/** Most writes change only the keys that they name, so only those keys need their seeds again. */
async function undo(line: string): Promise<void> {
  const names = line.split(' ').filter((word) => word.includes('@'));
  if (names.length === 0 || line.startsWith('move ')) return await seed();
  const seeds = SEED.filter((each) => each.split(' ').some((word) => names.includes(word)));
  await owner.run(...[`del ${names.join(' ')}`, ...seeds].map((each) => argumentsOf(each)));
}

async function outcomeOf(user: TestConnection, commands: readonly Args[]): Promise<string> {
  const last = (await user.run(...commands)).at(-1);
  if (last === undefined) return 'closed';
  const reply: unknown = commands.length > 1 && Array.isArray(last) ? last[0] : last;
  return typeof reply === 'string' && /^-[A-Z]/.test(reply) ? reply : 'allowed';
}

const NOPERM: unknown = expect.stringMatching(/^-NOPERM /);

it('the table lists every command and subcommand, so that none is added without its rights', () => {
  const examples = Object.values(COMMAND_RIGHTS).flat();
  const missing = gateway.gateway.commands
    .flatMap(({ name, subcommands }) => {
      const words = Object.keys(subcommands ?? {}).filter((word) => word !== 'help');
      return subcommands === undefined ? [name] : words.map((word) => `${name} ${word}`);
    })
    .filter((name) => !examples.some((line) => `${line} `.startsWith(`${name} `)));
  expect(missing).toEqual([]);
});

describe.each(Object.entries(WAYS))('%s', { timeout: 120_000 }, (way, wrap) => {
  const isLua = way.startsWith('in a ');
  const groups = [
    'readsKeys',
    'writesKeys',
    'readsAll',
    'writesAll',
    'readsChannels',
    'writesChannels',
  ] as const;

  it.each(groups)('each command that %s needs exactly its rights', async (group) => {
    const isWrite = group.startsWith('writes');
    const needsAll = group.endsWith('All');
    await seed();
    for (const line of COMMAND_RIGHTS[group]) {
      const args = argumentsOf(line);
      const check = async (user: keyof typeof users, given: Args, outcome: unknown) => {
        const what = `${user}: ${given.join(' ')}`;
        expect.soft(await outcomeOf(users[user], wrap(given)), what).toEqual(outcome);
      };
      if (isLua && findCommand(args[0]!)?.isBannedInScripts === true) {
        await check('writer', args, expect.stringContaining('not allowed from script'));
        continue;
      }
      for (const foreign of needsAll ? [args] : withEachNameForeign(line)) {
        await check('shop', foreign, NOPERM);
        await check('several', foreign, NOPERM);
      }
      await check('reader', args, isWrite ? NOPERM : 'allowed');
      if (needsAll) await check('noFlush', args, isWrite ? NOPERM : 'allowed');
      await check('inDatabase1', args, group.endsWith('Channels') ? 'allowed' : NOPERM);
      await check(needsAll ? 'writer' : 'shop', args, 'allowed');
      if (isWrite) await undo(line);
      // Each write needs new seeds, so only two of the ways repeat it.
      if (needsAll || (isWrite && way !== 'directly' && way !== 'in a script')) continue;
      await check('several', args, 'allowed');
      if (isWrite) await undo(line);
    }
  });

  it('a user cannot access another database', async () => {
    const inDatabase1 = await gateway.logIn(authOfDatabase1);
    await seed();
    expect(await inDatabase1.run('select 1', 'set k v')).toEqual(['+OK', '+OK']);
    for (const line of ['select 0', 'move k 0', 'copy k k db 0', 'swapdb 1 2', 'flushall']) {
      expect(await outcomeOf(inDatabase1, wrap(line.split(' '))), line).toEqual(NOPERM);
    }
    expect(await inDatabase1.run('get k')).toEqual(['v']);
    expect(await owner.run('exists k', 'get shop:s')).toEqual([0, '7']);
  });

  it('a user cannot change the settings or counters of the gateway', async () => {
    for (const line of COMMAND_RIGHTS.changesGateway) {
      const outcome = await outcomeOf(users.writer, wrap(line.split(' ')));
      expect(outcome).toMatch(isLua ? /^-ERR / : /^-NOPERM /);
    }
  });
});

it('a reader can inspect the libraries, but cannot change them', async () => {
  for (const line of COMMAND_RIGHTS.readsLibraries)
    expect(await outcomeOf(users.reader, [argumentsOf(line)]), line).toBe('allowed');
  for (const line of COMMAND_RIGHTS.writesLibraries)
    expect(await outcomeOf(users.reader, [argumentsOf(line)]), line).toEqual(NOPERM);
});

it('a subscription or WATCH needs the rights for each of its names', async () => {
  const patterns = ['b*', 'shop*', 'shop?*', '[sb]hop:*', 'shop[:x]*'].map((glob) => [
    'psubscribe',
    glob,
  ]);
  const named = [...COMMAND_RIGHTS.subscribes, ...COMMAND_RIGHTS.watches];
  for (const args of [...named.flatMap(withEachNameForeign), ...patterns]) {
    for (const user of [users.shop, users.several])
      expect(await outcomeOf(user, [args]), args.join(' ')).toEqual(NOPERM);
  }
  expect(await users.inDatabase1.run('watch k')).toEqual([NOPERM]);
  for (const line of named) {
    const auth = await gateway.addUser(line.split(' ')[0]!, { role: 'reader', prefix: 'shop:' });
    const ofSeveral = await gateway.addUser(`several-${line.split(' ')[0]!}`, SEVERAL);
    for (const each of [auth, ofSeveral])
      expect(await outcomeOf(await gateway.logIn(each), [argumentsOf(line)])).toBe('allowed');
  }
});

it('a rejected transaction or script leaves none of its earlier writes', async () => {
  await seed();
  const script = "redis.call('set', 'shop:s', 0); return redis.pcall('get', 'bank:s')";
  const [sha1] = await users.shop.run(['script', 'load', script]);
  const replies = await users.shop.run(
    'unwatch',
    'multi',
    'set shop:s 0',
    'get bank:s',
    'exec',
    `evalsha ${String(sha1)} 0`,
    ['eval_ro', SCRIPT, '0', 'get', 'bank:s'],
    'get shop:s',
  );
  expect(replies.slice(4)).toEqual([NOPERM, NOPERM, NOPERM, '7']);
});

it("no client or script can call the gateway's internal commands", async () => {
  for (const wrap of Object.values(WAYS)) {
    const outcome = await outcomeOf(
      owner,
      wrap(['omnikv.announce', 'network:mymaster', 'x:1', '9']),
    );
    expect(outcome).toMatch(/unknown|EXECABORT/i);
  }
});
