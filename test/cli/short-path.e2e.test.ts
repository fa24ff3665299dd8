/**
 * The short path, which bypasses oclif, gives the same output on both streams and the same exit
 * status as oclif.
 */

import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { runShortPath } from '../../src/cli/short-path.ts';
import { withoutProgress } from '../support/cli.ts';
import { MuteSocket } from '../support/mute-socket.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
});

interface Seen {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The short path does not support `--timeout`, so this flag forces oclif. */
const BY_OCLIF = ['--timeout', '60s'];

async function seen(args: readonly string[], directory = '.'): Promise<Seen> {
  const { status, stdout, stderr } = await cluster.runAsTyped(args, {
    // The shared process enters at oclif, so only a process of its own takes the short path.
    process: args.includes('--timeout') ? 'shared' : 'own',
    environment: { OMNIKV_DIR: directory },
  });
  // Versions count the entries of the log, and each side writes its own.
  const plain = (text: string): string => text.replaceAll(/(version"?[: ])\d+/g, '$10');
  return { status, stdout: plain(stdout), stderr: plain(withoutProgress(stderr)) };
}

/** Runs the command both ways, each time after the same preparation. */
async function expectAlike(args: readonly string[], before: readonly string[] = []): Promise<Seen> {
  if (before.length > 0) await cluster.ok(...before);
  const short = await seen(args);
  if (before.length > 0) await cluster.ok(...before);
  const [verb = '', ...rest] = args;
  expect(short, args.join(' ')).toEqual(await seen([verb, ...BY_OCLIF, ...rest]));
  return short;
}

describe('a plain command', () => {
  const odd = ['key', 'a b', `'"`, '😀', 'ü', '$(x)', 'a\nb', 'x'.repeat(1_024)];
  it('gives the same result both ways, whatever the key', async () => {
    for (const key of odd) {
      expect((await expectAlike(['put', key, '5'])).status).toBe(0);
      expect((await expectAlike(['get', key, '--json'])).status).toBe(0);
    }
  });

  it('changes what it says it changes', async () => {
    for (const json of [[], ['--json']]) {
      expect((await expectAlike(['incr', 'n', ...json], ['put', 'n', '4'])).status).toBe(0);
      expect((await expectAlike(['incr', 'n', '10', ...json], ['put', 'n', '4'])).status).toBe(0);
      expect((await expectAlike(['cas', 'n', '4', '6', ...json], ['put', 'n', '4'])).status).toBe(
        0,
      );
      expect((await expectAlike(['del', 'n', 'm', ...json], ['put', 'n', '4'])).status).toBe(0);
    }
    await cluster.ok('put', 'n', '4');
    expect((await seen(['incr', 'n', '38'])).status).toBe(0);
    expect((await seen(['get', 'n'])).stdout).toBe('42\n');
  });

  it('writes one request to the log, even if it is rejected', async () => {
    await cluster.ok('put', 'word', 'text', '--text');
    // A late answer makes the command send its request again, but under the same nonce.
    const nonces = async (): Promise<Set<string>> => {
      const entries = JSON.stringify(await cluster.json('entries', 'leader'));
      return new Set(entries.match(/"nonce":"\w+"/g));
    };
    const before = await nonces();
    expect((await seen(['incr', 'word'])).status).toBe(5);
    expect([...(await nonces())].filter((nonce) => !before.has(nonce))).toHaveLength(1);
  });

  it.each(['007', 'five'])('stores %s the same both ways', async (value) => {
    const stored = [];
    for (const way of [[], BY_OCLIF]) {
      await cluster.ok('put', 'a', '0');
      expect((await seen(['put', ...way, 'a', value])).status).toBe(0);
      const { stdout } = await seen(['get', 'a']);
      stored.push(stdout);
    }
    expect(stored).toEqual([`${value}\n`, `${value}\n`]);
  });

  it('prints text and bytes the same both ways', async () => {
    await cluster.ok('put', 'text', 'hello\u0007', '--text');
    await cluster.runAsTyped(['put', 'bytes', '-'], { input: Uint8Array.from([0, 255, 7]) });
    for (const key of ['text', 'bytes']) {
      await expectAlike(['get', key]);
      await expectAlike(['get', key, '--json']);
    }
  });
});

describe('a command that the short path does not handle', () => {
  const commands: readonly (readonly string[])[] = [
    ['get'],
    ['get', 'a', 'b'],
    ['get', ''],
    ['get', 'missing', '--default', '7'],
    ['get', 'x'.repeat(1_025)],
    ['put', 'a'],
    ['put', 'a', '-5'],
    ['put', 'a', '18446744073709551616'],
    ['put', 'a', '1', '2'],
    ['put', 'a', '--', '-5'],
    ['put', 'a', '5', '--dir'],
    ['put', 'a', '5', '--unknown'],
    ['incr', 'a', 'x'],
    ['cas', 'a', '1'],
    ['del'],
  ];
  it('goes to the full command unchanged', async () => {
    vi.stubEnv('OMNIKV_DIR', cluster.directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const args of commands) expect(await runShortPath(args)).toEqual(args);
  });

  it('gives the same result both ways, as a rejected one does', async () => {
    await expectAlike(['get', 'missing', '--default', '7']);
    await expectAlike(['get', 'missing']);
    await expectAlike(['incr', 'words'], ['put', 'words', 'text', '--text']);
    await expectAlike(['incr', 'full'], ['put', 'full', '18446744073709551615']);
    await expectAlike(['cas', 'n', '1', '2', '--json'], ['put', 'n', '4']);
  });

  it('gives the same error for a directory that is not a cluster', async () => {
    for (const directory of ['nowhere', '/']) {
      expect(await seen(['get', 'k'], directory)).toEqual(
        await seen(['get', ...BY_OCLIF, 'k'], directory),
      );
    }
    const short = await seen(['get', 'k', '--dir=']);
    expect(short.stderr).toContain('--dir is empty');
  });
});

describe('when the short path gets no response', () => {
  let leader: MuteSocket;
  beforeEach(async () => {
    const { leader: pid } = await cluster.json('leader');
    leader = await MuteSocket.before(cluster.path('run', `node${pid as number}.sock`));
  });
  afterEach(() => leader.restore());

  it('C5: a write is retried under its request id, and takes effect once', async () => {
    await cluster.ok('put', 'slow', '0');
    let sum = 0n;
    // On a busy machine the short path may time out before it has sent the request.
    do {
      leader.mute();
      sum += 1n;
      expect(await seen(['incr', 'slow'])).toMatchObject({ status: 0, stdout: `${sum}\n` });
    } while (leader.answersKept === 0);
    expect(await cluster.ok('get', 'slow')).toBe(String(sum));
  });
});
