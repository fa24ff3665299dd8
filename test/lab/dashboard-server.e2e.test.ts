/**
 * `omnikv dashboard` without a browser: its address, its commands on real nodes, and how it exits.
 */

import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '../../src/client.ts';
import type { KeyListing } from '../../src/lab/dashboard/key-listing.ts';
import type {
  ActionRecord,
  DashboardUpdate,
  UpdatesResponse,
} from '../../src/lab/dashboard/api-types.ts';
import { RunningCommand } from '../support/running-command.ts';
import { runningCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { getWords, putWords } from '../../src/lab/page/state/commands.ts';

const cluster = runningCluster(3);
const running: Run[] = [];

async function endAll(): Promise<void> {
  for (const run of running.splice(0)) await run.stop('SIGKILL');
}

/** One run of the command, and a page that has its token. */
class Run extends RunningCommand {
  constructor(args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    const environment = { DISPLAY: '', WAYLAND_DISPLAY: '', ...variables };
    super(['dashboard', ...args], { cwd: cluster.directory, environment });
    running.push(this);
  }

  async url(): Promise<string> {
    return await until(
      () => /http:[^\s"]+/.exec(this.stdout)?.[0],
      () => this.stderr,
    );
  }

  async ask<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const [address = '', token = ''] = (await this.url()).split('/#');
    const headers = {
      Authorization: `Bearer ${token}`,
      Origin: address,
      'Content-Type': 'application/json',
    };
    const sent = body === undefined ? {} : { body: JSON.stringify(body) };
    const response = await fetch(`${address}${path}`, { method, headers, ...sent });
    return (await response.json()) as Answer;
  }

  async do(...words: string[]): Promise<ActionRecord> {
    return await this.ask('POST', '/api/deeds', { words });
  }

  async updates(): Promise<UpdatesResponse> {
    return await this.ask('GET', '/api/scenes');
  }

  /** The first update that satisfies the predicate. */
  async update(isWanted: (update: DashboardUpdate) => boolean): Promise<DashboardUpdate> {
    return await until(async () => (await this.updates()).scenes.find(isWanted), 'an update');
  }

  /** The first such update from now on. */
  async laterUpdate(isWanted: (update: DashboardUpdate) => boolean): Promise<DashboardUpdate> {
    const lastSeq = (await this.updates()).scenes.at(-1)?.seq ?? 0;
    return await this.update((update) => update.seq > lastSeq && isWanted(update));
  }
}

describe('a running dashboard', () => {
  let run: Run;
  beforeAll(() => void (run = new Run(['--no-open'])));
  afterAll(endAll);

  it('shows the cluster, and does what its pages ask for', async () => {
    const first = await run.update(({ health }) => health === 'serving');
    expect(first.picture.leader).toBeDefined();
    const crashed = await run.do('crash', 'leader');
    const leader = Number(/^node (\d) killed$/.exec(crashed.answer ?? '')?.[1]);
    expect(crashed).toMatchObject({ state: 'done', answer: `node ${leader} killed` });
    // Another node may also have led in an update before the crash.
    const next = await run.update(
      ({ picture }) =>
        ![undefined, leader].includes(picture.leader) &&
        picture.nodes.some(({ pid, state }) => pid === leader && state === 'down'),
    );
    expect(next.sentence).toContain(`node ${next.picture.leader} leads`);
    const { scenes: updates, deeds } = await run.updates();
    const told = updates.flatMap(({ events }) => events.map(({ text }) => text));
    expect(told).toContain(`node ${leader} is down`);
    expect(deeds).toEqual([crashed]);
    for (const words of [putWords(leader!, 'key', '6'), getWords(leader!, 'key')]) {
      const { state, answer } = await run.do(...words);
      expect([state, answer]).toEqual(['failed', expect.stringContaining(`node ${leader}`)]);
    }
    expect((await run.do('recover')).state).toBe('done');
    expect((await run.do('put', 'key', '7', '--node', '2')).state).toBe('done');
    expect(await run.do('get', 'key', '--node', '3')).toMatchObject({ answer: '7' });
    expect((await run.do(...putWords(2, '--text', '-5'))).state).toBe('done');
    expect(await run.do(...getWords(3, '--text'))).toMatchObject({ answer: '-5' });
    expect((await run.do('cut', '3-others')).state).toBe('done');
    const { state, answer } = await run.do(...getWords(3, 'key'));
    expect([state, answer]).toEqual(['failed', expect.stringContaining('node 3')]);
    expect((await run.do('heal')).state).toBe('done');
    expect(await run.do('crash', '9')).toMatchObject({ state: 'failed' });
  });

  it('lists keys with TTLs and locks to its own pages, and says when the cluster cannot', async () => {
    const list = async () => await run.ask<KeyListing>('POST', '/api/keys', { prefix: 'app/' });
    const kv = await connect({ dir: cluster.directory });
    try {
      const { version } = await kv.put('app/large', 'x'.repeat(100_000));
      await run.do(...putWords(1, 'app/session', '7', 600));
      const lock = await kv.lock('app/job', { label: 'worker 1', ttlMs: 600_000 });
      const { keys, locks } = await list();
      expect(keys).toMatchObject([
        { key: 'app/large', value: { text: 'x'.repeat(200), sizeBytes: 100_000 }, version },
        { key: 'app/session', value: { text: '7' }, ttlMs: expect.any(Number) },
      ]);
      const tickets = [{ label: 'worker 1', fence: lock.fence }];
      expect(locks).toMatchObject([{ name: 'app/job', tickets }]);
      await lock.release();
    } finally {
      await kv.close();
    }
    const [address = ''] = (await run.url()).split('/#');
    const headers = { Origin: address, 'Content-Type': 'application/json' };
    const withoutToken = { method: 'POST', headers, body: '{"prefix":""}' };
    expect((await fetch(`${address}/api/keys`, withoutToken)).status).toBe(403);
    await run.do('crash', '1', '2');
    expect(await list()).toEqual({ error: expect.objectContaining({ id: expect.any(String) }) });
    await run.do('recover');
    await until(async () => 'keys' in (await list()), 'the keys are listed again');
  });

  it('runs once per cluster: a second one prints the address of the first', async () => {
    const url = await run.url();
    const second = await cluster.json('dashboard', '--no-open');
    expect(second.error).toMatchObject({ code: 'OMNIKV_DASHBOARD_RUNS', exit: 73 });
    expect(second.error?.message).toContain(url);
    const reader = await cluster.json('dashboard', '--no-open', '--read-only');
    expect(JSON.stringify(reader.error)).toContain('allows actions');
  });

  it('has writers that are bound to their nodes, and removes their keys afterwards', async () => {
    await run.ask('POST', '/api/writers', { nodes: [1, 2] });
    const keys = ['omnikv.dashboard/1', 'omnikv.dashboard/2'];
    // The updates from before that request have no writers.
    await run.update(
      ({ writers }) => writers.filter(({ outcomes }) => outcomes.includes('done')).length === 2,
    );
    expect(await cluster.ok('scan', 'omnikv.dashboard/', '--keys')).toBe(keys.join('\n'));
    await run.do('pause', '2');
    await run.laterUpdate(({ writers }) => {
      const [one, two] = writers.map(({ outcomes }) => outcomes.at(-1));
      return one === 'done' && two !== 'done';
    });
    await run.do('resume');
    // An exit waits only briefly for a leader, and a write that node 2 still holds could recreate its key.
    await run.laterUpdate(({ writers }) =>
      writers.every(({ outcomes }) => outcomes.at(-1) === 'done'),
    );
    expect(await run.stop('SIGINT')).toBe(0);
    expect(await cluster.ok('scan', 'omnikv.dashboard/', '--keys')).toBe('');
  });
});

describe('the start and the end of a dashboard', () => {
  afterEach(endAll);

  it('never accepts an action with the token of a --read-only run', async () => {
    await cluster.ok('put', 'shown', '1');
    const run = new Run(['--no-open', '--read-only']);
    const { picture } = await run.update(({ picture }) => (picture.keyCount ?? 0) > 0);
    expect(picture.nodes.some(({ memoryBytes = 0 }) => memoryBytes > 2 ** 20)).toBe(true);
    const refusal = { error: { id: 'OMNIKV_FORBIDDEN' } };
    expect(await run.do('put', 'shown', '2')).toMatchObject(refusal);
    expect(await run.ask('POST', '/api/writers', { nodes: [1] })).toMatchObject(refusal);
    expect(await run.updates()).toMatchObject({ isReadOnly: true, deeds: [] });
    expect(await cluster.ok('get', 'shown')).toBe('1');
    await cluster.ok('del', 'shown');
    const url = await run.url();
    await run.stop('SIGINT');
    expect(await new Run(['--no-open']).url()).not.toContain(url.split('#')[1]);
  });

  it('leaves the cluster running when it is killed, restarts at the same address, and prints it and a result under --json', async () => {
    const run = new Run(['--no-open']);
    await run.ask('POST', '/api/writers', { nodes: [3] });
    await run.update(({ writers }) => writers.some(({ outcomes }) => outcomes.includes('done')));
    const url = await run.url();
    await run.stop('SIGKILL');
    expect(await cluster.okOnce('status')).toContain('3 of 3');
    expect(statSync(cluster.path('run/dashboard.json')).mode & 0o777).toBe(0o600);
    const next = new Run(['--no-open', '--json']);
    expect(await next.url()).toBe(url);
    // The restart deletes the key that the writer left behind.
    await until(async () => (await cluster.ok('scan', 'omnikv.dashboard/')) === '', 'no key');
    expect(await next.stop('SIGTERM')).toBe(0);
    const [first = '', last = ''] = next.stdout.split('\n');
    expect(JSON.parse(first)).toMatchObject({ url });
    expect(JSON.parse(last)).toMatchObject({ ok: true, url });
  });

  it('uses another port if its default is in use, but never if a port was requested, and notes a missing display', async () => {
    const { port } = JSON.parse(readFileSync(cluster.path('run/dashboard.json'), 'utf8')) as {
      readonly port: number;
    };
    const other = createServer().listen(port, '127.0.0.1');
    try {
      const refused = await cluster.json('dashboard', '--no-open', '--port', String(port));
      expect(refused.error).toMatchObject({ code: 'OMNIKV_PORT_IN_USE', exit: 73 });
      const run = new Run([]);
      expect(await run.url()).not.toContain(`:${port}/`);
      await until(
        () => run.stderr.includes('no browser was opened: there is no display'),
        'a note',
      );
    } finally {
      other.close();
    }
  });

  it('opens a browser with a single-use address', async () => {
    mkdirSync(cluster.path('bin'));
    const opener = cluster.path('bin/xdg-open');
    writeFileSync(opener, `#!/bin/sh\necho "$1" > '${cluster.path('opened')}'\n`);
    chmodSync(opener, 0o700);
    const path = `${cluster.path('bin')}:${process.env.PATH ?? ''}`;
    const run = new Run([], { DISPLAY: ':9', PATH: path });
    const opened = cluster.path('opened');
    const isOpened = () => existsSync(opened) && readFileSync(opened, 'utf8').includes('#code=');
    await until(isOpened, 'a browser that is opened');
    const [address = '', code = ''] = readFileSync(opened, 'utf8').split('/#code=');
    expect(await run.url()).toContain(address);
    expect(await run.url()).not.toContain(code.trim());
    const { token } = await run.ask<{ token: string }>('POST', '/api/token', { code: code.trim() });
    expect(await run.url()).toContain(token);
    const again = await run.ask<object>('POST', '/api/token', { code: code.trim() });
    expect(again).toMatchObject({ error: { id: 'OMNIKV_FORBIDDEN' } });
  });

  it.each([
    ['a browser', '#!/bin/sh\n', 'Ctrl-C stops'],
    ['no browser', '#!/missing\n', 'xdg-open failed'],
  ])('serves from a removed working directory, with %s', async (name, script, note) => {
    const [bin, preload] = [cluster.path(name), cluster.path('remove-directory.cjs')];
    mkdirSync(bin);
    writeFileSync(`${bin}/xdg-open`, script, { mode: 0o700 });
    writeFileSync(
      preload,
      "const fs = require('fs'); fs.mkdirSync('gone'); process.chdir('gone'); fs.rmdirSync('../gone');",
    );
    const environment = { DISPLAY: ':9', PATH: bin, NODE_OPTIONS: `--require "${preload}"` };
    const run = new Run(['--dir', cluster.directory], environment);
    await until(() => /Ctrl-C stops|OMNIKV_/.test(run.stderr), 'a note or an error');
    expect(run.stderr).toContain(note);
    expect(run.stderr.includes('no browser')).toBe(name === 'no browser');
    expect(await run.stop('SIGTERM')).toBe(0);
  });
});
