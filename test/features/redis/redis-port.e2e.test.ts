/** The gateway's network port: TLS, passwords, and its lifecycle under `omnikv run`. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import {
  createAuthority,
  issueServerCertificate,
} from '../../../src/features/hosts/certificates/index.ts';
import { RunProcess } from '../../support/run-process.ts';
import { TempCluster, testCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const host = '127.0.0.1';
const environment = { OMNIKV_REDIS_PASSWORD: 'secret' };

let cluster: TempCluster;
let port: number;

/** Gives a block a directory and a port. Each of its tests begins where the previous one has ended. */
function useCluster(...initFlags: string[]): void {
  beforeAll(async () => {
    cluster = new TempCluster();
    port = (await freePorts(1))[0]!;
    if (initFlags.length > 0) await cluster.ok('init', ...initFlags);
  });
  afterAll(() => cluster.dispose());
}

function runIn({ directory }: TempCluster, ...words: string[]): RunProcess {
  const node = new RunProcess(words, { cwd: directory, environment });
  onTestFinished(async () => void (await node.stop()));
  return node;
}

const run = (...words: string[]) => runIn(cluster, ...words);

/** Sends inline commands, ends the input, and returns all replies or the error's code. */
async function ask(socket: Socket, commands: string): Promise<string> {
  return await socket
    .end(`${commands}\n`)
    .toArray()
    .then(
      (chunks) => chunks.join(''),
      (error: NodeJS.ErrnoException) => String(error.code),
    );
}

function secure(options: ConnectionOptions = {}): Socket {
  const ca = options.ca ?? readFileSync(cluster.path('tls', 'ca.pem'));
  return connectTls({ host, port, ...options, ca });
}

function configure(...lines: string[]): void {
  writeFileSync(cluster.path('config', 'redis.toml'), lines.join('\n'));
}

function gatewayPid(name = 'redis'): number {
  const record = readFileSync(cluster.path('run', `${name}.json`), 'utf8');
  return (JSON.parse(record) as { osPid: number }).osPid;
}

describe('omnikv run --init --redis', () => {
  useCluster();

  it.each([
    ['start --redis 0.0.0.0:6379 --no-password', 'needs a password'],
    ['start --no-password', '--redis'],
    ['start --redis 80', 'from 1024'],
    ['init --redis 6379', 'omnikv start --redis 6379'],
    ['init --redis=[::]:6379', "omnikv start --redis '[::]:6379'"],
  ])('%s fails before it creates anything', async (command, advice) => {
    expect((await cluster.run(command.split(' '))).stderr).toContain(advice);
    expect(readdirSync(cluster.directory)).toEqual([]);
  });

  it('serves TLS for the given names, restarts a killed gateway, and stops it on exit', async () => {
    const names = ['--redis-names', 'redis.example,10.1.2.3'];
    const node = run(
      '--init',
      '--redis',
      `${host}:${port}`,
      '--redis-tls',
      ...names,
      '--http',
      `${host}:0`,
    );
    await node.readiness(200);
    expect(await ask(secure(), 'INCR n\nAUTH secret\nINCR n')).toMatch(
      /^-NOAUTH.*\r\n\+OK\r\n:1\r\n$/,
    );
    expect(
      await ask(secure({ servername: 'redis.example', maxVersion: 'TLSv1.2' }), 'PING'),
    ).toMatch(/^-NOAUTH/);
    expect(await ask(secure({ servername: 'other.example' }), 'PING')).toBe(
      'ERR_TLS_CERT_ALTNAME_INVALID',
    );
    expect(await ask(connect(port, host), 'AUTH secret')).toContain('needs TLS');

    process.kill(gatewayPid(), 'SIGKILL');
    expect(await node.logged('gateway-exited')).toMatchObject({ cause: 'SIGKILL' });
    await until(
      async () => (await ask(secure(), 'AUTH secret\nGET n')).endsWith('\r\n1\r\n'),
      'a new gateway',
    );

    await node.readiness(200);
    expect((await node.fetch('/metrics')).text).toMatch(/^omnikv_redis_restarts_total 1$/m);
    expect(await cluster.okOnce('status')).toContain(
      `Redis gateway of node 1 at rediss://${host}:${port}: ready`,
    );
    expect((await cluster.json('stop', 'redis')).error?.code).toBe('OMNIKV_GATEWAY_RUNS');
    const before = gatewayPid();
    await cluster.ok('restart', 'redis');
    expect(gatewayPid()).not.toBe(before);

    expect(await node.stop('SIGTERM')).toBe(0);
    expect(await ask(connect(port, host), 'PING')).toBe('ECONNREFUSED');
    expect(node.stderr).not.toContain('secret');
  });

  it('keeps its data in the next run', async () => {
    const node = run('--init', '--redis', String(port), '--http', `${host}:0`);
    await node.readiness(200);
    expect(await ask(connect(port, host), 'AUTH secret\nINCR n')).toBe('+OK\r\n:2\r\n');
    expect(await node.stop('SIGTERM')).toBe(0);
  });

  it("creates a node behind a port on loopback, with the environment's password", async () => {
    const node = runIn(testCluster(), '--init', '--redis', String(port), '--http', `${host}:0`);
    await node.readiness(200);
    expect(await ask(connect(port, host), 'INCR n\nAUTH secret\nINCR n')).toMatch(
      /^-NOAUTH.*\r\n\+OK\r\n:1\r\n$/,
    );
    expect(await node.stop('SIGTERM')).toBe(0);
  });

  it('fails before the node starts if the port is taken or a flag is wrong', async () => {
    const other = createServer().listen(port, host);
    await once(other, 'listening');
    const [taken, wrong] = [run('--redis', `${host}:${port}`), run('--redis', 'redis://db1')];
    expect(await taken.ended.finally(() => other.close())).toBe(73);
    expect(taken.stderr).toContain('the port is in use');
    expect(await wrong.ended).toBe(64);
  });
});

describe('omnikv run --redis beside another node', () => {
  useCluster('--nodes', '2');

  it('is ready only while its gateway responds and reaches a quorum', async () => {
    const node = run('1', '--redis', `${host}:${port}`, '--http', `${host}:0`);
    const gatewayIs = (state: string) => {
      return until(async () => {
        const { gateways } = await cluster.json('status');
        return (gateways as { state: string }[] | undefined)?.[0]?.state === state;
      }, `the gateway to be ${state}`);
    };
    await cluster.ok('start', '2');
    await node.readiness(200);
    await cluster.ok('crash', '2');
    await gatewayIs('noQuorum');
    await cluster.ok('recover', '2');
    await node.readiness(200);

    const paused = gatewayPid('redis1');
    process.kill(paused, 'SIGSTOP');
    try {
      await gatewayIs('down');
      expect((await node.fetch('/readyz')).status).toBe(503);
    } finally {
      process.kill(paused, 'SIGCONT');
    }
    await node.readiness(200);
  });
});

describe('listen in config/redis.toml', () => {
  useCluster('--nodes', '1');

  it('accepts no password if none is configured, and keeps serving during stalled handshakes', async () => {
    configure(`listen = "${host}:${port}"`, 'tls = true');
    expect(await cluster.ok('start', 'redis')).toContain(`rediss://${host}:${port}`);
    const stalled = Array.from({ length: 100 }, (_, index) => {
      const socket = connect(port, host).on('error', () => undefined);
      socket.write(['', '\x16', '\x16\x03\x01\x00\x05hello'][index % 3]!);
      return socket;
    });
    const attempts = [
      'AUTH x',
      'AUTH default x',
      'AUTH default ""',
      'HELLO 3 AUTH default x',
      'RESET',
    ];
    for (const attempt of attempts) {
      expect(await ask(secure(), `${attempt}\nPING`)).toMatch(/^[^\n]*\n-NOAUTH[^\n]*\n$/);
    }
    for (const socket of stalled) socket.destroy();
  });

  /** Swaps the link `secret`, as Kubernetes does, and returns the new authority's certificate. */
  async function publish(version: string): Promise<string> {
    const authority = await createAuthority(version.repeat(32));
    const pair = await issueServerCertificate(authority, [host]);
    mkdirSync(cluster.path(version));
    for (const [name, text] of Object.entries({ ...pair, password: `secret-${version}` }))
      writeFileSync(cluster.path(version, name), text);
    symlinkSync(version, cluster.path('next'));
    renameSync(cluster.path('next'), cluster.path('secret'));
    return authority.certificate;
  }

  function countOf(event: string): number {
    return readFileSync(cluster.path('logs', 'redis.log'), 'utf8').split(event).length - 1;
  }

  const logged = (event: string, count = 1) => until(() => countOf(event) >= count, event);

  async function hangUpUntil(event: string): Promise<void> {
    const before = countOf(event);
    process.kill(gatewayPid(), 'SIGHUP');
    await logged(event, before + 1);
  }

  it('presents a supplied certificate, follows a swapped link to a new one and a password, and keeps open connections', async () => {
    const first = await publish('a');
    configure(
      `listen = "${host}:${port}"`,
      'certificate_file = "secret/cert"',
      'key_file = "secret/key"',
      'password_file = "secret/password"',
    );
    await cluster.ok('stop');
    await cluster.ok('start');
    const open = secure({ ca: first });
    open.write('AUTH secret-a\n');
    expect(String(await once(open, 'data'))).toBe('+OK\r\n');

    const second = await publish('b');
    await Promise.all([logged('certificate-reloaded'), logged('password-reloaded')]);
    expect(await ask(secure({ ca: second }), 'AUTH secret-a\nAUTH secret-b')).toMatch(
      /^-WRONGPASS.*\r\n\+OK\r\n$/,
    );
    expect(await ask(open, 'INCR n')).toBe(':1\r\n');
    expect(await cluster.ok('metrics')).toMatch(
      /^omnikv_redis_certificate_expiry_timestamp_seconds \d+$/m,
    );
  });

  it('reloads an overwritten certificate on SIGHUP without a password file, keeps open connections, and ignores a broken one', async () => {
    const overwrite = async (version: string): Promise<string> => {
      const authority = await createAuthority(version.repeat(32));
      const { key, cert } = await issueServerCertificate(authority, [host]);
      writeFileSync(cluster.path('own.key'), key);
      writeFileSync(cluster.path('own.crt'), cert);
      return authority.certificate;
    };
    await cluster.ok('stop', 'redis');
    const first = await overwrite('c');
    configure(`listen = "${host}:${port}"`, 'certificate_file = "own.crt"', 'key_file = "own.key"');
    await cluster.ok('start', 'redis');
    const open = secure({ ca: first });
    open.write('PING\n');
    expect(String(await once(open, 'data'))).toMatch(/^-NOAUTH/);
    // A poll logs nothing while the files are unchanged, so only the signal can cause this line.
    await hangUpUntil('certificate-reloaded');

    const ca = await overwrite('d');
    await hangUpUntil('certificate-reloaded');
    expect(await ask(secure({ ca }), 'PING')).toMatch(/^-NOAUTH/);
    expect(await ask(open, 'PING')).toMatch(/^-NOAUTH/);

    writeFileSync(cluster.path('own.crt'), first);
    await hangUpUntil('certificate-not-reloaded');
    expect((await cluster.json('restart', 'redis')).error?.message).toContain('is not the key of');
    expect(await ask(secure({ ca }), 'PING')).toMatch(/^-NOAUTH/);
  });
});

const startOpen = () => cluster.run(['start', '--redis', String(port), '--no-password']);
const ping = () => ask(connect(port, host), 'PING');

describe('omnikv start --redis PORT', () => {
  useCluster('--nodes', '1', '--redis');

  it('protects a port that never had a password with a new one, which later starts keep', async () => {
    await cluster.ok('start');
    await startOpen();
    expect(await ping()).toBe('+PONG\r\n');
    const printed = await cluster.ok('start', '--redis', String(port));
    expect(await ping()).toMatch(/^-NOAUTH/);
    const password = readFileSync(cluster.path('config', 'gateway.password'), 'utf8').trim();
    expect(printed).toContain(
      `REDIS_URL=redis://default:$(cat config/gateway.password)@${host}:${port}`,
    );
    expect(printed).not.toContain(password);
    await cluster.ok('restart', 'redis');
    expect(await ask(connect(port, host), `PING\nAUTH ${password}\nINCR n`)).toMatch(
      /^-NOAUTH.*\r\n\+OK\r\n:1/,
    );

    const other = createServer().listen(0, host);
    await once(other, 'listening');
    const taken = await cluster.json(
      'start',
      '--redis',
      String((other.address() as AddressInfo).port),
    );
    other.close();
    expect(taken.error?.code).toBe('OMNIKV_PORT_IN_USE');
    expect(await cluster.json('status')).toMatchObject({
      redis: { port },
      gateways: [{ nodes: [1] }],
    });
  });

  it('--no-password serves localhost until a start with a port omits it', async () => {
    const { stdout, stderr } = await startOpen();
    expect(stdout).toContain(`REDIS_URL=redis://${host}:${port}`);
    expect(stderr).toContain('warning: every user of this machine');
    const hasIpv6 = networkInterfaces().lo?.some(({ address }) => address === '::1');
    expect(await ask(connect(port, hasIpv6 ? '::1' : host), 'INCR n')).toBe(':2\r\n');
    for (const method of ['POST', 'PUT']) {
      await ask(connect(port, host), `${method} / HTTP/1.1\r\nHost: localhost\r\n\r\nINCR n`);
    }
    await cluster.ok('restart', 'redis');
    expect(await ask(connect(port, host), 'INCR n')).toBe(':3\r\n');
    expect((await cluster.run(['status'])).stdout).toContain('without a password');
    await cluster.ok('start', '--redis', `localhost:${port}`);
    expect(await ping()).toMatch(/^-NOAUTH/);
  });

  it('destroy removes the password', async () => {
    await cluster.ok('destroy', '--yes');
    expect(readdirSync(cluster.directory)).toEqual([]);
  });
});

describe('Redis users', () => {
  useCluster();
  let first: string;

  it('--no-password excludes them, also one that another host creates (N32)', async () => {
    const [nodePort] = await freePorts(1);
    await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.49:${nodePort}`);
    await startOpen();
    const open = connect(port, host).on('error', () => undefined);
    open.write('PING\n');
    await once(open, 'data');
    const create = ['access', 'password', 'shop', '--role', 'reader'];
    expect((await cluster.run(create)).stderr).toContain('excludes Redis users');
    const { invitation } = await cluster.json('invite', 'admin', 'laptop');
    await cluster.ok('join', String(invitation), '--dir', 'laptop');
    first = await cluster.ok(...create, '--dir', 'laptop');
    await until(() => open.closed, 'the connection to close');
    expect(await ping()).toMatch(/^-NOAUTH/);
    for (const { stderr } of [await startOpen(), await cluster.run(['start'])]) {
      expect(stderr).toContain('the cluster has the user shop');
    }
    await cluster.run(['restart', 'redis']);
    expect(await ping()).toMatch(/^-NOAUTH/);
  });

  it('a rotation closes only the connections of the old password, also after a restore (N33)', async () => {
    await cluster.ok('start', '--redis', String(port));
    const secondFromFile = async (name: string, password: string) => {
      writeFileSync(cluster.path('password'), `${password}\n`);
      const flags = ['--second', '--password-file', 'password'];
      return (await cluster.json('access', 'password', name, ...flags)).error?.message;
    };
    expect(await secondFromFile('shop', first)).toContain('is the current password');
    await cluster.ok(
      'access',
      'password',
      'chosen',
      '--role',
      'reader',
      '--password-file',
      'password',
    );
    expect(await secondFromFile('chosen', first)).toContain('is the current password');
    expect(await secondFromFile('chosen', `not ${first}`)).toBeUndefined();
    await cluster.ok('access', 'revoke', 'chosen');
    const second = await cluster.ok('access', 'password', 'shop', '--second');
    await cluster.ok('stop');
    const restore = ['restore', '--from', 'data', '--force', '--nodes', '1', '--keep-users'];
    expect(await cluster.json(...restore)).toMatchObject({ keptUsers: ['shop'] });
    await cluster.ok('start');
    const logIn = async (password: string): Promise<Socket> => {
      const socket = connect(port, host).on('error', () => undefined);
      socket.write(`AUTH shop ${password}\n`);
      expect(String(await once(socket, 'data'))).toBe('+OK\r\n');
      return socket;
    };
    const [old, current] = [await logIn(first), await logIn(second)];
    await cluster.ok('access', 'revoke', 'shop', '--password', 'old');
    await until(() => old.closed, 'the old connection to close');
    expect(await ask(current, 'EXISTS a\nSET a 1')).toMatch(/^:0\r\n-NOPERM/);
    expect(await ask(connect(port, host), `AUTH shop ${first}`)).toMatch(/^-WRONGPASS/);
  });
});

describe('in a git repository', () => {
  useCluster();

  it("git sees all of the user's files, and none of the cluster's", async () => {
    const own = ['config/app.toml', 'data/node1.csv', 'logs/app.log', 'run/app.sh', 'tls/app.pem'];
    const address = `127.0.0.49:${port}`;
    writeFileSync(cluster.path('.gitignore'), '.env');
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('init', '--force', '--nodes', '1', '--listen', `127.0.0.50:${port}`);
    expect(await cluster.ok('start', '--redis', address)).toContain(`@${address}`);
    await until(() => existsSync(cluster.path('run/redis.report')), "the gateway's report");
    await cluster.ok('authority', 'rotate');
    for (const path of [...own, '.env']) writeFileSync(cluster.path(path), '');
    const git = (...words: string[]) =>
      execFileSync('git', words, { cwd: cluster.directory, encoding: 'utf8', stdio: 'pipe' });
    git('init');
    const seen = git('ls-files', '--others', '--exclude-standard').split('\n');
    expect(seen).toEqual(['.gitignore', ...own, '']);
  });
});
