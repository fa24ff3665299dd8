/** Watches and locks on a real cluster: from programs, from the command line, and in their guide. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { connect, type Kv } from '../../../src/client.ts';
import { cliEnvironment, outputOf } from '../../support/cli.ts';
import { runningCluster } from '../../support/temp-cluster.ts';
import { follow, track } from '../api/virtual-cluster.ts';
import { readRoot, ROOT } from '../../style/sources.ts';
import { Examples } from '../../support/examples.ts';
import { pace, until } from '../../support/until.ts';

const cluster = runningCluster(3);
let kv: Kv;

beforeAll(async () => {
  kv = await connect({ dir: cluster.directory, deadlineMs: 60_000 });
});
afterAll(() => kv.close());

const tickets = async (name: string) =>
  (await cluster.json('lock', 'list', name)).tickets as unknown[];

describe('a program', () => {
  it('keeps its watch and its lock while the leader is killed and a node is replaced', async () => {
    const watch = kv.watch({ key: 'count' });
    const { seen } = follow(watch);
    const lock = await kv.lock('steady', { ttlMs: 60_000 });
    const next = kv.lock('steady', { ttlMs: 60_000 });
    const waiting = track(next);
    let isWriting = true;
    const write = async () => {
      let count = 0n;
      while (isWriting) {
        const { results } = await kv.transaction().ifHeld(lock).increment('count').commit();
        count = results[0] as bigint;
        await pace();
      }
      return Number(count);
    };
    const writing = write();
    await cluster.ok('crash', 'leader');
    await cluster.ok('recover');
    await cluster.ok('member', 'replace', 'leader');
    isWriting = false;
    const count = await writing;
    await until(() => seen.length >= count, 'all changes');
    await watch.return();
    expect(seen.map((change) => change.type === 'put' && Number(change.value))).toEqual(
      Array.from({ length: count }, (_, n) => n + 1),
    );
    expect(waiting.isSettled).toBe(false);
    await lock.release();
    expect((await next).fence).toBeGreaterThan(lock.fence);
    await (await next).release();
  });

  it('cannot write under a lock that expired while it was stopped', async () => {
    const program = `
      import { once } from 'node:events';
      import { connect } from 'omnikv/client';
      const kv = await connect({ deadlineMs: 60_000 });
      const lock = await kv.lock('paused', { ttlMs: 1_500 });
      console.log('held');
      await once(process.stdin, 'data');
      const { isHeld } = lock;
      const error = await kv.transaction().ifHeld(lock).put('owner', 'old').commit().catch((error) => error);
      console.log(isHeld, error.code);`;
    const env = cliEnvironment({ OMNIKV_DIR: cluster.directory });
    const args = ['--input-type=module', '--eval', program];
    const holder = spawn(process.execPath, args, { cwd: ROOT, env });
    onTestFinished(() => void holder.kill('SIGKILL'));
    const ended = outputOf(holder);
    await once(holder.stdout, 'data');
    holder.kill('SIGSTOP');
    const lock = await kv.lock('paused', { ttlMs: 60_000 });
    await kv.transaction().ifHeld(lock).put('owner', 'new').commit();
    holder.stdin.end('go');
    holder.kill('SIGCONT');
    expect(await ended).toMatchObject({ status: 0, stdout: 'held\nfalse OMNIKV_LOCK_LOST\n' });
    expect(await kv.get('owner')).toBe('new');
    await lock.release();
  });
});

describe('omnikv watch', () => {
  it('prints the state and the changes, with escaped text, until Ctrl-C', async () => {
    const first = await kv.put('w:a', 5n);
    const watch = cluster.begin('watch', 'w:', '--state');
    await watch.printed('synced');
    const { version } = await kv
      .transaction()
      .put('w:b \u001b', 'x\n\u009b', { ttlMs: 1 })
      .delete('w:a')
      .commit();
    await watch.printed('expire');
    expect(await watch.stop('SIGINT')).toBe(130);
    expect(watch.stdout.split('\n')).toEqual([
      'reset',
      `${first.version} put w:a 5`,
      expect.stringMatching(/^synced \d+$/),
      `${version} put "w:b \\u001b" "x\\n\\u009b"`,
      `${version} delete w:a`,
      expect.stringMatching(/^\d+ expire "w:b \\u001b"$/),
      '',
    ]);
  });

  it('exits after --count changes, not counting the current keys', async () => {
    await kv.put('c:a', 1n);
    const watch = cluster.begin('watch', 'c:', '--state', '--count', '2');
    await watch.printed('synced');
    await kv.transaction().delete('c:a').put('c:b', 2n).put('c:c', 3n).commit();
    expect(await watch.status).toBe(0);
    expect(watch.stdout).toMatch(/synced \d+\n\d+ delete c:a\n\d+ put c:b 2\n$/);
    expect((await cluster.run(['watch', '--count', '0'])).status).toBe(64);
  });

  it('prints JSON from an index on, and ends after --for or at an index that is gone', async () => {
    const { version } = await kv.put('json', 7n);
    const watch = cluster.begin('watch', '--key', 'json', '--since', String(version), '--json');
    await watch.printed('\n');
    const value = { kind: 'u64', value: '7' };
    expect(JSON.parse(watch.stdout)).toEqual({
      type: 'put',
      key: 'json',
      value,
      version,
      next: version + 1,
    });
    expect(await cluster.ok('watch', 'quiet', '--for', '10ms')).toBe('');
    expect((await cluster.json('watch', '--since', '999999999999')).error?.code).toBe(
      'OMNIKV_HISTORY_GONE',
    );
  });
});

describe('omnikv lock', () => {
  it('passes on input, output, the fence and the exit status, and releases the lock', async () => {
    const run = cluster.begin(
      'lock',
      'job',
      '--label',
      'a\u001bb',
      '--',
      'sh',
      '-c',
      'echo "$OMNIKV_LOCK_FENCE" "$0"; cat; exit 7',
      '--json',
    );
    await run.printed('\n');
    const fence = Number.parseInt(run.stdout);
    expect(await tickets('job')).toMatchObject([{ name: 'job', state: 'held', fence }]);
    expect(await cluster.ok('lock', 'list', 'job')).toMatch(/^job +held [^\u001b]*$/m);
    expect(await cluster.begin('lock', 'job', '--wait', '0', '--', 'true').status).toBe(124);
    run.child.stdin.end('input');
    expect(await run.status).toBe(7);
    expect(run.stdout).toBe(`${fence} --json\ninput`);
    expect(await tickets('job')).toEqual([]);
  });

  it('leaves the queue on a signal, and passes a signal on to a running command', async () => {
    const holder = cluster.begin(
      'lock',
      'signals',
      '--ttl',
      '1h',
      '--',
      'sh',
      '-c',
      'echo held; cat',
    );
    await holder.printed('held');
    const waiter = cluster.begin('lock', 'signals', '--ttl', '1h', '--', 'true');
    await until(async () => (await tickets('signals')).length === 2, 'a waiter');
    expect(await waiter.stop('SIGTERM')).toBe(130);
    expect(await holder.stop('SIGTERM')).toBe(143);
    expect(await tickets('signals')).toEqual([]);
  });

  it('rejects a command without --, and reports one that does not exist', async () => {
    expect((await cluster.json('lock', 'job', 'true')).error?.code).toBe('OMNIKV_USAGE');
    expect(await cluster.begin('lock', 'job', '--', cluster.path('missing')).status).toBe(127);
    expect(await tickets('job')).toEqual([]);
  });
});

describe('docs/node/coordination.md', () => {
  const blocks = readRoot('docs/node/coordination.md').matchAll(/^```ts\n([^]*?)^```$/gm);
  const programs = [...blocks].map(([, program = '']) => program);
  let examples: Examples;
  beforeAll(async () => {
    examples = await Examples.compile(programs);
  });
  afterAll(() => examples.remove());

  it.each([...programs.keys()])('example %i prints what its comments say', async (at) => {
    const promised = [...programs[at]!.matchAll(/console\.log\(.*\/\/ (.*)$/gm)];
    expect(promised).not.toEqual([]);
    expect(await examples.run(at, cluster.directory)).toBe(
      promised.map(([, line]) => `${line}\n`).join(''),
    );
  });
});
