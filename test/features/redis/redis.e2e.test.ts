/** The Redis gateway as a process: how it is started, found and stopped, and who can connect. */

import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer, type NetConnectOpts } from 'node:net';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { readRoot } from '../../style/sources.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until, untilListening } from '../../support/until.ts';

interface Gateway {
  readonly state: string;
  readonly osPid: number;
  readonly socket: string;
  readonly port: number | null;
}

/** Sends inline commands, ends the connection, and returns all replies. */
async function ask(address: NetConnectOpts, commands: string): Promise<string> {
  return (await connect(address).end(`${commands}\n`).toArray()).join('');
}

async function listenAnywhere() {
  const [port = 0] = await freePorts(1);
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  return { port, close: () => once(server.close(), 'close') };
}

function isRunning(osPid: number): boolean {
  try {
    return readFileSync(`/proc/${osPid}/cmdline`).length > 0;
  } catch {
    return false;
  }
}

/** Resolves once the command has printed that the gateway is ready. */
async function runInForeground(cluster: TempCluster, args: string[], environment = {}) {
  const child = execaNode(RUN_JS, args, {
    cwd: cluster.directory,
    env: cliEnvironment(environment),
    extendEnv: false,
    nodeOptions: [],
    reject: false,
    all: true,
  });
  let output = '';
  child.all.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await until(
    () => output.includes('redis.sock'),
    () => output,
  );
  return { child };
}

describe('in a cluster from init --redis', () => {
  const cluster = new TempCluster('cluster');
  const path = cluster.path('run', 'redis.sock');
  const gatewayOf = async (...args: string[]) => (await cluster.json(...args)).redis as Gateway;
  beforeAll(async () => void (await cluster.ok('init', '--nodes', '1', '--redis')));
  afterAll(() => cluster.dispose());

  it('start runs the gateway on a private socket, and status and logs show it', async () => {
    const started = await gatewayOf('start');
    expect(started).toMatchObject({ outcome: 'started', socket: path, port: null });
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(await ask({ path }, 'SET greeting hello')).toBe('+OK\r\n');
    expect(await cluster.ok('get', 'greeting')).toBe('hello');
    expect(await ask({ path }, 'WAIT 1 0')).toBe(':0\r\n');
    expect(await ask({ path }, 'WAITAOF 1 0 0')).toBe('*2\r\n:1\r\n:0\r\n');
    expect(await ask({ path }, 'WAITAOF 2 0 0')).toMatch(/^-ERR value is out of range/);
    const { osPid } = started;
    expect(await gatewayOf('start')).toMatchObject({ outcome: 'alreadyRunning', osPid });
    expect(await gatewayOf('status')).toMatchObject({ state: 'running', osPid });
    await until(async () => /redis info +listening/.test(await cluster.ok('logs')), 'the log');
    expect(await cluster.ok('logs', 'redis')).not.toContain('node1');
    expect((await cluster.json('redis')).error?.code).toBe('OMNIKV_GATEWAY_RUNS');
  });

  it('the metrics count the keys of every type and database', async () => {
    await ask(
      { path },
      `EVAL "redis.call('select', 3) redis.call('sadd', 's', 1) redis.call('expire', 's', 999)" 0`,
    );
    expect(await cluster.ok('metrics', '1')).toMatch(/^omnikv_keys 2$.*^omnikv_expiring_keys 1$/ms);
  });

  it("INFO counts a node's resident memory beside the gateway's", async () => {
    const residentBytes = async () =>
      Number(/used_memory_rss:(\d+)/.exec(await ask({ path }, 'INFO memory'))?.[1]);
    const before = await residentBytes();
    // The gateway sees none of these bytes.
    const fill = "for i = 1, 100 do redis.call('set', KEYS[1] .. i, string.rep('x', 100000)) end";
    for (let part = 0; part < 10; part++) await ask({ path }, `EVAL "${fill}" 1 filler${part}:`);
    await until(async () => (await residentBytes()) > before + 75e6, 'the memory of the data');
    await ask(
      { path },
      `EVAL "for _, key in ipairs(redis.call('keys', 'filler*')) do redis.call('del', key) end" 0`,
    );
  });

  it('commands on nodes leave the gateway alone, and restart replaces it', async () => {
    const { osPid } = await gatewayOf('status');
    await cluster.ok('stop', '1');
    await cluster.ok('start', '1');
    expect(await gatewayOf('status')).toMatchObject({ osPid });
    expect(await gatewayOf('restart')).toMatchObject({ outcome: 'started' });
    expect(isRunning(osPid)).toBe(false);
  });

  it('status reports a killed gateway, and start replaces its socket', async () => {
    const { osPid } = await gatewayOf('status');
    process.kill(osPid, 'SIGKILL');
    // A process loses its command line some time before it has exited.
    await until(async () => (await gatewayOf('status')).state !== 'running', 'the exit');
    expect(await gatewayOf('status')).toEqual({ state: 'down' });
    await cluster.ok('start', 'redis');
    expect(await ask({ path }, 'GET greeting')).toBe('$5\r\nhello\r\n');
  });

  it('the gateway restores its files in run/', async () => {
    const files = [path, cluster.path('run', 'redis.json')];
    for (const file of files) rmSync(file);
    await until(() => files.every((file) => existsSync(file)), 'the files');
    await untilListening(path);
    expect(await ask({ path }, 'PING')).toBe('+PONG\r\n');
  });

  it('a copy of the directory does not stop the gateway of the original', async () => {
    const copy = join(cluster.root, 'copy');
    cpSync(cluster.path('config'), join(copy, 'config'), { recursive: true });
    cpSync(cluster.path('run', 'redis.json'), join(copy, 'run', 'redis.json'));
    expect(await gatewayOf('stop', 'redis', '--dir', copy)).toEqual({ outcome: 'alreadyDown' });
    expect(await gatewayOf('status')).toMatchObject({ state: 'running' });
  });

  it('the write of a client that has left is not sent once the cluster is back', async () => {
    await cluster.ok('stop', '1');
    const socket = connect(path);
    socket.write('PING\nINCR abandoned\n');
    await once(socket, 'data');
    socket.destroy();
    const isGone = async () =>
      (await ask({ path }, 'INFO clients')).includes('connected_clients:1\r');
    await until(isGone, 'the end of the connection');
    await cluster.ok('start', '1');
    expect(await ask({ path }, 'INCR abandoned')).toBe(':1\r\n');
  });

  it('SIGTERM answers a write that is in progress', async () => {
    const { osPid } = await gatewayOf('status');
    await cluster.ok('pause', '1');
    const socket = connect(path);
    // One read delivers both commands, so the first reply shows that the gateway has the second.
    socket.write('PING\nINCR answered\n');
    await once(socket, 'readable');
    process.kill(osPid, 'SIGTERM');
    await until(() => !existsSync(path), 'the end of listening');
    const node = JSON.parse(readFileSync(cluster.path('run', 'node1.json'), 'utf8')) as Gateway;
    process.kill(node.osPid, 'SIGCONT');
    expect((await socket.toArray()).join('')).toBe('+PONG\r\n:1\r\n');
    await until(() => !isRunning(osPid), 'the exit');
  });

  it('a port needs a password, which no command line shows', async () => {
    const { port, close } = await listenAnywhere();
    const tcp = { host: '127.0.0.1', port };
    const refused = await cluster.json('redis', '--port', String(port));
    expect(refused.error).toMatchObject({ exit: 78, message: expect.stringContaining('password') });
    writeFileSync(cluster.path('password'), 'secret\n');
    const config = cluster.path('config', 'redis.toml');
    const template = readFileSync(config);
    appendFileSync(config, `port = ${port}\npassword_file = "password"\n`);
    expect((await cluster.json('start')).error?.code).toBe('OMNIKV_PORT_IN_USE');
    await close();
    const { osPid } = await gatewayOf('start');
    expect(await ask(tcp, 'PING\nAUTH secret\nPING')).toMatch(/^-NOAUTH.*\r\n\+OK\r\n\+PONG/);
    expect(await ask(tcp, 'POST / HTTP/1.1\n\nAUTH secret')).toBe('');
    expect(await ask({ path }, 'PING')).toBe('+PONG\r\n');
    expect(readFileSync(`/proc/${osPid}/cmdline`, 'utf8')).not.toContain('secret');

    writeFileSync(config, 'prot = 6379\nport = "6379"\n');
    expect((await cluster.json('restart', 'redis')).error?.message).toMatch(
      /redis\.toml:1: unknown key prot.*\n.*redis\.toml:2: port is "6379"/,
    );
    expect(isRunning(osPid)).toBe(true);
    writeFileSync(config, template);
    expect(await gatewayOf('stop', 'redis')).toEqual({ outcome: 'stopped' });

    const args = ['redis', '--port', String(port)];
    const { child } = await runInForeground(cluster, args, { OMNIKV_REDIS_PASSWORD: 'other' });
    expect(await ask(tcp, 'AUTH other')).toBe('+OK\r\n');
    expect((await cluster.json('stop')).redis).toBeUndefined();
    child.kill('SIGTERM');
    expect((await child).exitCode).toBe(0);
  });

  it("the sidecar's socket works in a directory that all may write to, as an emptyDir is", async () => {
    const manifest = readRoot('deploy/kubernetes-sidecar.yaml');
    const socket = cluster.path(/--socket=\/(.*)/.exec(manifest)![1]!);
    mkdirSync(cluster.path('tmp'));
    chmodSync(cluster.path('tmp'), 0o2777);
    await cluster.ok('start');
    const { child } = await runInForeground(cluster, ['redis', '--socket', socket]);
    expect(await ask({ path: socket }, 'PING')).toBe('+PONG\r\n');
    child.kill('SIGTERM');
    await child;
    rmSync(cluster.path('tmp'), { recursive: true });
    await cluster.ok('stop');
  });

  it('the gateway of start --foreground does not outlive the command', async () => {
    const { child } = await runInForeground(cluster, ['start', '--foreground']);
    const { osPid } = await gatewayOf('status');
    child.kill('SIGKILL');
    await until(() => !isRunning(osPid) && cluster.livingProcesses().length === 0, 'the exits');
  });

  it('the gateway exits when its cluster is moved', async () => {
    const { osPid } = await gatewayOf('start', 'redis');
    renameSync(cluster.directory, `${cluster.directory}.moved`);
    await until(() => !isRunning(osPid), 'the exit');
    renameSync(`${cluster.directory}.moved`, cluster.directory);
  });

  it('destroy stops the gateway and removes its files', async () => {
    const { osPid } = await gatewayOf('start', 'redis');
    await cluster.ok('destroy', '--yes');
    expect(isRunning(osPid)).toBe(false);
    expect(readdirSync(cluster.directory)).toEqual(['password']);
  });
});

it('destroy removes the files of a killed gateway', async () => {
  const cluster = new TempCluster();
  try {
    await cluster.ok('init', '--nodes', '1', '--redis');
    const { osPid } = (await cluster.json('start', 'redis')).redis as Gateway;
    await until(() => existsSync(cluster.path('run', 'redis.report')), 'the first report');
    process.kill(osPid, 'SIGKILL');
    await until(() => !isRunning(osPid), 'the exit');
    await cluster.ok('destroy', '--yes');
    expect(readdirSync(cluster.directory)).toEqual([]);
  } finally {
    await cluster.dispose();
  }
});

it('run/redis.sock leads to the socket if the path of the directory is too long for one', async () => {
  const cluster = new TempCluster('long'.repeat(40));
  try {
    await cluster.ok('init', '--nodes', '1', '--redis');
    const { socket } = (await cluster.json('start', 'redis')).redis as Gateway;
    expect(await ask({ path: socket }, 'PING')).toBe('+PONG\r\n');
    expect(statSync(cluster.path('run', 'redis.sock')).ino).toBe(statSync(socket).ino);
    await cluster.ok('destroy', '--yes');
    expect([existsSync(join(socket, '..')), readdirSync(cluster.directory)]).toEqual([false, []]);
  } finally {
    await cluster.dispose();
  }
});

it('a guest directory and a URL serve a remote cluster, with the rights of their credentials', async () => {
  const [host, guest, elsewhere] = [new TempCluster(), new TempCluster(), new TempCluster()];
  try {
    const [port] = await freePorts(1);
    await host.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${port}`);
    await host.ok('start');
    const { invitation } = await host.json('invite', 'writer', 'app', '--prefix', 'app:');
    const { url } = await guest.json('join', String(invitation));

    await guest.ok('start', 'redis');
    expect((await guest.json('status')).redis).toMatchObject({ state: 'running' });
    const inGuest = { path: guest.path('run', 'redis.sock') };
    expect(await ask(inGuest, 'INCR app:n\nINCR other')).toMatch(/^:1\r\n-NOPERM/);

    const { child } = await runInForeground(elsewhere, ['redis', '--url', String(url)]);
    const replies = await ask({ path: elsewhere.path('run', 'redis.sock') }, 'INCR app:n');
    child.kill('SIGINT');
    expect([replies, (await child).exitCode]).toEqual([':2\r\n', 0]);
  } finally {
    await guest.run(['stop', 'redis']);
    await Promise.all([host, guest, elsewhere].map((cluster) => cluster.dispose()));
  }
});
