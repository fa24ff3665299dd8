/**
 * Every command has a summary and at least two examples, and every example does what it shows.
 */

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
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
const commands = Object.values(manifest.commands);

/** The setup that an example needs, and its exit status if that is not 0. */
const SPECIAL: Readonly<Record<string, { before?: readonly string[][]; status?: number }>> = {
  'omnikv put key 6 --if-version 12': { status: 5 },
  'omnikv del key --if-version 12': { before: [['del', 'key']], status: 5 },
  'omnikv decr counter': { before: [['put', 'counter', '1']] },
  'omnikv decr counter 10': { before: [['put', 'counter', '10']] },
  "omnikv transaction 'check a 5; incr a; put b 6'": { before: [['put', 'a', '5']] },
  'omnikv wait --for node=2:down': { before: [['crash', '2']] },
  // The cluster has a leader. test/long/abandon-hosts.test.ts abandons members that are lost.
  'omnikv member abandon 1 2': { status: 69 },
  'omnikv member abandon 2 --yes': { status: 69 },
  // There is no flush and no archive here. test/features/transfer/undo.e2e.test.ts has both.
  'omnikv undo': { status: 64 },
  "omnikv undo archive --at '10m ago' --db 0 --dry-run": { status: 64 },
  // There is no archive here. test/features/backup/older-copy.e2e.test.ts adopts one.
  'omnikv adopt archive --yes': { status: 64 },
  'omnikv recover 2': { before: [['crash', '2']] },
  'omnikv recover': { before: [['crash', '2']] },
  'omnikv start': { before: [['stop']] },
  'omnikv start 2 --no-wait': { before: [['stop', '2']] },
  'omnikv start --foreground': { before: [['stop']] },
  'omnikv run 1': { before: [['stop', '1']] },
  'omnikv run 2 --http 127.0.0.1:16680': { before: [['stop', '2']] },
  'omnikv init --nodes 3': { before: [['destroy', '--yes']] },
  'omnikv destroy --yes --dir lab': { before: [['init', '--dir', 'lab']] },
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
  symlinkSync(RUN_JS, `${bin}/omnikv`);
  writeFileSync(cluster.path('redis.password'), 'secret\n');
  writeFileSync(cluster.path('operations.txt'), 'put batched 1\nincr batched\nget batched\n');
  writeFileSync(cluster.path('operations.ndjson'), '{"op":"put","key":"batched","value":5}\n');
  writeFileSync(cluster.path('data.ndjson'), '{"op":"put","key":"exported","value":5}\n');
  writeBackup(cluster.path('monday.omnikv'), countingEntries(5));
  writeFileSync(cluster.path('history.ndjson'), `${HISTORY_HEADER}\n`);
});
afterAll(async () => {
  await networked.dispose();
  await rotated.dispose();
  await cluster.dispose();
});

/** The commands whose examples may change the state that the next example needs. */
const CHANGES_NODES = /^(crash|cut|destroy|init|link|pause|scenario|stop)$/;
const CHANGES_KEYS = /^(cas|del|expire|put)$/;
/** Other examples refer to nodes 1 to 3. */
const CHANGES_MEMBERS = /^member:(?!list)/;
/** These share a cluster of their own, which listens on a port. */
const NEEDS_NETWORK = /^(invite|join|access:.*)$/;

let rotating: Promise<void> | undefined;

/** Runs an example on a cluster with one client, in the phase that the example needs. */
async function runRotationExample(example: string) {
  rotating ??= (async () => {
    const [port] = await freePorts(1);
    await rotated.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${port}`);
    await rotated.ok('start');
    const { invitation } = await rotated.json('invite', 'reader', 'ada');
    await rotated.ok('join', String(invitation), '--dir', 'ada');
  })();
  await rotating;
  const words = example.split(' ').slice(1);
  const step = words[1];
  if (step === 'replace' || step === 'switch' || step === 'finish') {
    await rotated.ok('authority', 'rotate');
    await rotated.ok('authority', 'renew', '--dir', 'ada');
  }
  if (step === 'finish') await rotated.ok('authority', 'switch', '--yes');
  return await rotated.run(step === 'renew' ? [...words, '--dir', 'ada'] : words);
}

let areMembersReady = true;
let areNodesReady = false;
let areKeysReady = false;

/** Ensures three running nodes and the keys that the examples use. */
async function prepare(): Promise<void> {
  if (!areMembersReady) {
    await cluster.ok('destroy', '--yes');
    areKeysReady = false;
  }
  areMembersReady = true;
  if (!areNodesReady) await cluster.run(['resume']);
  if (!areNodesReady) await cluster.run(['heal']);
  if (!areNodesReady && (await cluster.run(['start'])).status !== 0) {
    await cluster.ok('init', '--nodes', '3');
    await cluster.ok('start');
    areKeysReady = false;
  }
  if (!areKeysReady) {
    await cluster.ok('put', 'key', '5');
    await cluster.ok('put', 'greeting', 'hello');
  }
  areNodesReady = true;
  areKeysReady = true;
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

/** Shortens the benchmarks and simulations, which use every core for as long as they run. */
function shortened(line: string): string {
  if (line.startsWith('omnikv simulate')) return `${line.replace(/ --for \S+/, '')} --for 100ms`;
  return line.replace(/--duration \S+/, '--duration 100ms');
}

async function runExample(line: string): Promise<{ status: number | null; output: string }> {
  if (!PLAIN_LINE.test(line)) return await runShell(line);
  const words = [...line.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const { status, stdout, stderr } = await cluster.run(words.slice(1));
  return { status, output: stdout + stderr };
}

async function runShell(line: string): Promise<{ status: number | null; output: string }> {
  const isEndless = /--foreground|dashboard|demo|omnikv (?:dev --port|redis|run )/.test(line);
  const child = spawn('sh', ['-c', isEndless ? `exec ${line}` : line], {
    cwd: cluster.directory,
    // Without a display, no browser is opened.
    env: cliEnvironment({
      PATH: `${bin}:${process.env.PATH ?? ''}`,
      DISPLAY: '',
      WAYLAND_DISPLAY: '',
    }),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  const collect = (chunk: Buffer): void => {
    const wasUp = IS_UP.test(output);
    output += chunk.toString();
    // Send Ctrl-C only once, because a second one would not wait for the nodes.
    if (isEndless && !wasUp && IS_UP.test(output)) child.kill('SIGINT');
  };
  child.stdout.on('data', collect);
  child.stderr.on('data', collect);
  const status = await new Promise<number | null>((resolve) => child.on('close', resolve));
  return { status, output };
}

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.45';

/** Runs an example with a real invitation and a loopback address in place of its placeholders. */
async function runNetworkExample(line: string) {
  if (!existsSync(networked.path('config'))) {
    await networked.ok(
      'init',
      '--nodes',
      '1',
      '--listen',
      `${HOST}:${(await freePorts(1)).join()}`,
    );
    await networked.ok('start');
  }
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

// Hidden commands are old names of other commands.
describe.each(commands.filter(({ hidden }) => hidden !== true))('$id', (command) => {
  const examples = (command.examples ?? []).map((example) =>
    example.replaceAll('<%= config.bin %>', 'omnikv'),
  );

  it('has a summary and at least two examples', () => {
    expect(command.summary).toMatch(/^[A-Z].*\.$/);
    expect(examples.length).toBeGreaterThanOrEqual(2);
  });

  if (command.id.startsWith('authority')) {
    it.each(examples)('%s', async (example) => {
      const { status, stderr } = await runRotationExample(example);
      expect(status, stderr).toBe(0);
    });
    return;
  }

  if (NEEDS_NETWORK.test(command.id)) {
    it.each(examples)('%s', async (example) => {
      const { status, stderr } = await runNetworkExample(example);
      expect(status, stderr).toBe(0);
    });
    return;
  }

  describe('examples', () => {
    beforeEach(prepare);
    it.each(examples)('%s', async (example) => {
      const special = SPECIAL[example] ?? {};
      areMembersReady = !CHANGES_MEMBERS.test(command.id);
      areNodesReady =
        areMembersReady && special.before === undefined && !CHANGES_NODES.test(command.id);
      areKeysReady = !CHANGES_KEYS.test(command.id);
      for (const args of special.before ?? []) await cluster.ok(...args);
      const expected = special.status ?? 0;
      // A read-only command may hit an election, or links that are still connecting.
      const isLook = /^omnikv (status|why|get) /.test(`${example} `);
      const { status, output } = await until(async () => {
        const result = await runExample(await withFreePort(shortened(example)));
        return (!isLook || result.status === expected) && result;
      }, example);
      expect(status, output).toBe(expected);
    });
  });
});
