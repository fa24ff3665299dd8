/**
 * Every command has a summary and at least two examples, and every example does what it shows.
 */

import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../bench/ports.ts';
import { HISTORY_HEADER } from '../../src/lab/checker/index.ts';
import { RUN_JS, cliEnvironment } from '../support/cli.ts';
import { countingEntries, writeBackup } from '../support/state-files.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

interface CommandManifest {
  readonly id: string;
  readonly hidden?: boolean;
  readonly summary?: string;
  readonly examples?: readonly string[];
}

const manifestPath = fileURLToPath(new URL('../../oclif.manifest.json', import.meta.url));
const manifest = JSON.parse(readFileSync(manifestPath, 'utf8')) as {
  readonly commands: Readonly<Record<string, CommandManifest>>;
};
// Hidden commands are old names of other commands.
const commands = Object.values(manifest.commands).filter(({ hidden }) => hidden !== true);

function examplesOf(ids: RegExp): string[] {
  return commands
    .filter(({ id }) => ids.test(id))
    .flatMap(({ examples = [] }) => examples)
    .map((example) => example.replaceAll('<%= config.bin %>', 'omnikv'));
}

/** These examples run before all others, in this order, and leave three running nodes. */
const OPENING = [
  'omnikv init --nodes 3',
  'omnikv init --nodes 5 --dir lab',
  'omnikv destroy --yes --dir lab',
  'omnikv run 1',
  'omnikv run 2 --http 127.0.0.1:16680',
  'omnikv start --foreground',
  'omnikv start',
];

/** These examples run last. Each prepares the next one, which saves many starts of nodes. */
const ENDING = [
  'omnikv crash 2',
  'omnikv wait --for node=2:down',
  'omnikv recover 2',
  'omnikv crash leader',
  'omnikv recover',
  'omnikv stop 2,3',
  'omnikv start 2 --no-wait',
  'omnikv member replace 2',
  'omnikv member replace down',
  'omnikv member remove 3',
  'omnikv member add',
  'omnikv member remove leader',
  'omnikv member add --count 2',
  'omnikv stop',
  'omnikv destroy --yes',
];

/** The setup that an example needs, and its exit status if that is not 0. */
const SPECIAL: Readonly<Record<string, { before?: readonly string[][]; status?: number }>> = {
  'omnikv put key 6 --if-version 12': { status: 5 },
  'omnikv del key --if-version 12': { before: [['del', 'key']], status: 5 },
  'omnikv decr counter': { before: [['put', 'counter', '1']] },
  'omnikv decr counter 10': { before: [['put', 'counter', '10']] },
  "omnikv transaction 'check a 5; incr a; put b 6'": { before: [['put', 'a', '5']] },
  'omnikv member replace 2': { before: [['start']] },
  // The cluster has a leader. test/long/abandon-hosts.test.ts abandons members that are lost.
  'omnikv member abandon 1 2': { status: 69 },
  'omnikv member abandon 2 --yes': { status: 69 },
  // There is no flush and no archive here. test/features/transfer/undo.e2e.test.ts has both.
  'omnikv undo': { status: 64 },
  "omnikv undo archive --at '10m ago' --db 0 --dry-run": { status: 64 },
  // There is no archive here. test/features/backup/older-copy.e2e.test.ts adopts one.
  'omnikv adopt archive --yes': { status: 64 },
  'omnikv restore --from lost/data --dir rescued --nodes 3': {
    before: [['restore', 'monday.omnikv', '--dir', 'lost']],
  },
  'omnikv import data.ndjson --dir other': {
    before: [
      ['init', '--nodes', '1', '--dir', 'other'],
      ['start', '--dir', 'other'],
    ],
  },
};

const cluster = new TempCluster();
const networked = new TempCluster();
const rotated = new TempCluster();
let bin: string;

beforeAll(() => {
  bin = cluster.path('bin');
  mkdirSync(bin);
  mkdirSync(cluster.path('tmp'));
  symlinkSync(RUN_JS, `${bin}/omnikv`);
  writeFileSync(cluster.path('redis.password'), 'secret\n');
  writeFileSync(cluster.path('operations.txt'), 'put batched 1\nincr batched\nget batched\n');
  writeFileSync(cluster.path('operations.ndjson'), '{"op":"put","key":"batched","value":5}\n');
  writeFileSync(cluster.path('data.ndjson'), '{"op":"put","key":"exported","value":5}\n');
  writeBackup(cluster.path('monday.omnikv'), countingEntries(5));
  writeFileSync(cluster.path('history.ndjson'), `${HISTORY_HEADER}\n`);
});
afterAll(() => cluster.dispose());

/** The commands whose examples may change the state that the next example needs. */
const INJECTS_FAULTS = /^omnikv (?:cut|disk|link|pause|scenario) /;
const CHANGES_KEYS = /omnikv (?:cas|del|expire|put) /;
/** Each of these two groups has a cluster of its own, which listens on a port. */
const NEEDS_NETWORK = /^(?:invite|join|access:.*)$/;
const ROTATES = /^authority/;

/** Runs an example on a cluster with one client, in the phase that the example needs. */
async function runRotationExample(example: string) {
  const words = example.split(' ').slice(1);
  const step = words[1];
  if (step === 'replace' || step === 'switch' || step === 'finish') {
    await rotated.ok('authority', 'rotate');
    await rotated.ok('authority', 'renew', '--dir', 'ada');
  }
  if (step === 'finish') await rotated.ok('authority', 'switch', '--yes');
  return await rotated.run(step === 'renew' ? [...words, '--dir', 'ada'] : words);
}

/** A line that needs no shell: one command with words and quotes, which exits by itself. */
const PLAIN_LINE = /^omnikv (?!.*--foreground|dashboard|demo|dev |redis|run )[^|&;<>$"]*$/;
/** What a long-running command prints once it is ready. */
const IS_UP = /nodes run|"event":"started"|Ctrl-C stops the (?:dashboard|gateway|server)/;

/** The port that an example names may be in use on this machine. */
async function withFreePort(line: string): Promise<string> {
  if (!line.includes('--port')) return line.replace(/(--http [\d.]+):\d+/, '$1:0');
  const [port] = await freePorts(1);
  return line.replace(/--port \d+/, `--port ${port}`);
}

/** Shortens the examples that run for a given time. */
function shortened(line: string): string {
  if (line.startsWith('omnikv simulate')) return `${line.replace(/ --for \S+/, '')} --for 100ms`;
  return line.replace(/(--duration) \S+|(--for) 1s/, '$1$2 100ms').replace('sleep 2', 'sleep 0.1');
}

async function runExample(line: string): Promise<{ status: number | null; output: string }> {
  if (!PLAIN_LINE.test(line)) return await runShell(line);
  const words = [...line.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const { status, stdout, stderr } = await cluster.run(words.slice(1));
  return { status, output: stdout + stderr };
}

async function runShell(line: string): Promise<{ status: number | null; output: string }> {
  const isEndless = /--foreground|dashboard|demo|omnikv (?:dev --port|redis|run )/.test(line);
  const isDemo = line.startsWith('omnikv demo');
  const child = spawn('sh', ['-c', isEndless ? `exec ${line}` : line], {
    cwd: cluster.directory,
    // Without a display, no browser is opened.
    env: cliEnvironment({
      PATH: `${bin}:${process.env.PATH ?? ''}`,
      DISPLAY: '',
      WAYLAND_DISPLAY: '',
      ...(isDemo && { TMPDIR: cluster.path('tmp') }),
    }),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  // The two examples of the demo also show that it cleans up after either signal.
  const signal = isDemo && line.includes('--port') ? 'SIGTERM' : 'SIGINT';
  let output = '';
  const collect = (chunk: Buffer): void => {
    const wasUp = IS_UP.test(output);
    output += chunk.toString();
    // Send Ctrl-C only once, because a second one would not wait for the nodes.
    if (isEndless && !wasUp && IS_UP.test(output)) child.kill(signal);
  };
  child.stdout.on('data', collect);
  child.stderr.on('data', collect);
  const status = await new Promise<number | null>((resolve) => child.on('close', resolve));
  expect(readdirSync(cluster.path('tmp'))).toEqual([]);
  return { status, output };
}

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.45';

/** Runs an example with a real invitation and a loopback address in place of its placeholders. */
async function runNetworkExample(line: string) {
  const offer = line.includes('--listen')
    ? ['node']
    : ['reader', line.includes('revoke') ? 'shop' : 'app'];
  const { invitation, id } = await networked.json('invite', ...offer);
  writeFileSync(networked.path('invitation.txt'), String(invitation));
  const filled = line
    .replace('INVITATION', String(invitation))
    .replace(/0\.0\.0\.0:\d+/, `${HOST}:${(await freePorts(1)).join()}`)
    .replace('db2', HOST)
    .replace(/[0-9a-f]{16}$/, String(id));
  return await networked.run(filled.split(' ').slice(1));
}

it.each(commands)('$id has a summary and at least two examples', ({ summary, examples = [] }) => {
  expect(summary).toMatch(/^[A-Z].*\.$/);
  expect(examples.length).toBeGreaterThanOrEqual(2);
});

async function startListening(listening: TempCluster, host: string): Promise<void> {
  const [port] = await freePorts(1);
  await listening.ok('init', '--nodes', '1', '--listen', `${host}:${port}`);
  await listening.ok('start');
}

describe('during a rotation', () => {
  beforeAll(async () => {
    await startListening(rotated, '127.0.0.1');
    const { invitation } = await rotated.json('invite', 'reader', 'ada');
    await rotated.ok('join', String(invitation), '--dir', 'ada');
  });
  afterAll(() => rotated.dispose());

  it.each(examplesOf(ROTATES))('%s', async (example) => {
    const { status, stderr } = await runRotationExample(example);
    expect(status, stderr).toBe(0);
  });
});

describe('on a network', () => {
  beforeAll(() => startListening(networked, HOST));
  afterAll(() => networked.dispose());

  it.each(examplesOf(NEEDS_NETWORK))('%s', async (example) => {
    const { status, stderr } = await runNetworkExample(example);
    expect(status, stderr).toBe(0);
  });
});

describe('on three nodes', () => {
  const all = examplesOf(/./);
  const placed = [...OPENING, ...ENDING, ...examplesOf(ROTATES), ...examplesOf(NEEDS_NETWORK)];
  let areKeysReady = false;

  async function expectExample(example: string): Promise<void> {
    expect(all).toContain(example);
    const { before = [], status: expected = 0 } = SPECIAL[example] ?? {};
    for (const args of before) await cluster.ok(...args);
    // A read-only command may hit an election, or links that are still connecting.
    const isLook = /^omnikv (status|why|get) /.test(`${example} `);
    const { status, output } = await until(async () => {
      const result = await runExample(await withFreePort(shortened(example)));
      return (!isLook || result.status === expected) && result;
    }, example);
    expect(status, output).toBe(expected);
  }

  it.each(OPENING)('%s', expectExample);

  it.each(all.filter((example) => !placed.includes(example)))('%s', async (example) => {
    if (!areKeysReady) {
      await cluster.ok('put', 'key', '5');
      await cluster.ok('put', 'greeting', 'hello');
    }
    areKeysReady = !CHANGES_KEYS.test(example);
    await expectExample(example);
    if (!INJECTS_FAULTS.test(example)) return;
    for (const command of ['resume', 'heal', 'start']) await cluster.ok(command);
  });

  it.each(ENDING)('%s', expectExample);
});
