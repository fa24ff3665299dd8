import { describe, expect, it } from 'vitest';

import {
  CLIENT_READ_TIMEOUT_MS,
  MAX_GATEWAY_REPLY_BYTES,
  MAX_REDIS_WAITING_BYTES,
} from '../../../../src/core/base/limits.ts';
import { DEFAULT_MEMORY_LIMITS } from '../../../../src/features/redis/gateway/model/memory-limits.ts';
import { sweep } from '../../../support/sweep.ts';
import { prng } from '../../../core/store/wire/mutation.ts';
import { GatewayHarness } from './gateway-harness.ts';
import { encodeCommand, mutatedStream, randomChunks } from './resp-streams.ts';

const KiB = 1024;
const MiB = 1024 * KiB;
const PONG = '+PONG\r\n';
const NO_QUORUM = '-NOREPLICAS Not enough good replicas to write.\r\n';
const VALUE = 'v'.repeat(50 * KiB);
const ECHO = encodeCommand('ECHO', VALUE);
const ECHOED = `$${VALUE.length}\r\n${VALUE}\r\n`;

function withLimits(limits: Partial<typeof DEFAULT_MEMORY_LIMITS>): GatewayHarness {
  return new GatewayHarness({ memoryLimits: { ...DEFAULT_MEMORY_LIMITS, ...limits } });
}

describe('connection commands', () => {
  it.each<[string, string | RegExp]>([
    ['CLIENT SETNAME a\nCLIENT GETNAME\nCLIENT ID', '+OK\r\n$1\r\na\r\n:1\r\n'],
    [
      'CLIENT SETINFO lib-name x\nCLIENT LIST',
      /id=1 addr=test:0 laddr=test:0 name= .* lib-name=x lib-ver= tot-net-in=38 .* tot-cmds=1\n/,
    ],
    [`CLIENT SETNAME ${'a'.repeat(1_025)}`, /^-ERR Client names cannot be longer than 1024 bytes/],
    ['CLIENT HELP', /^\*17\r\n\+CLIENT <subcommand>.*\r\n\+ID\r\n/],
    ['CLIENT constructor', "-ERR unknown subcommand 'constructor'. Try CLIENT HELP.\r\n"],
    ['HELLO 3\nCLIENT GETNAME', /^%7\r\n.*\$5\r\nproto\r\n:3\r\n.*_\r\n$/s],
    ['HELLO 3 SETNAME a\nMULTI\nRESET\nCLIENT GETNAME', /\+OK\r\n\+RESET\r\n\$-1\r\n$/],
    ['SELECT 16', '-ERR DB index is out of range\r\n'],
    ['SELECT 15\nCLIENT INFO', / flags=N db=15 .* cmd=client\|info /],
    ['CLIENT REPLY SKIP\nECHO a\nECHO b', '$1\r\nb\r\n'],
    ['CLIENT REPLY OFF\nECHO a\nCLIENT REPLY SKIP\nCLIENT REPLY ON', '+OK\r\n'],
    ['CLIENT KILL ID 1\nCLIENT KILL ID 1 SKIPME no\nPING', ':0\r\n:1\r\n'],
    ['CLIENT TRACKING ON', /^-ERR .* in RESP2; use REDIRECT/],
    ['JSON.GET a', "-ERR unknown command 'JSON.GET': omnikv does not support modules\r\n"],
    [
      'EXEC\nCONFIG RESETSTAT\nHELLO 4\nINFO errorstats',
      /stats\r\nerrorstat_NOPROTO:count=1\r\n\r/,
    ],
    ['omnikv.usage', /^-ERR unknown command/],
    ['CONFIG SET save "" hash-max-ziplist-value 1kb\nCONFIG GET hash-max-l*-value', /OK.*1024/s],
    ['CONFIG SET appendonly no', /^-ERR CONFIG SET failed .* only the value 'yes'/],
    ['CONFIG SET notify-keyspace-events KEA', /^-MASTERDOWN /],
    ['COMMAND GETKEYS ZUNIONSTORE a 1 b WEIGHTS 2', '*2\r\n$1\r\na\r\n$1\r\nb\r\n'],
    ['COMMAND GETKEYS SORT a STORE x STORE b GET store ALPHA', '*2\r\n$1\r\na\r\n$1\r\nb\r\n'],
    ['MULTI\nSUBSCRIBE a\nEXEC', /not allowed inside a transaction\r\n-EXECABORT/],
    ['INFO', /omnikv_version:1\.2\.3\r\n.*\r\n\r\n# Persistence\r\nloading:0\r\n/s],
    ['INFO CLUSTER', '$30\r\n# Cluster\r\ncluster_enabled:0\r\n\r\n'],
    ['CONFIG GET DATA* none', '*2\r\n$9\r\ndatabases\r\n$2\r\n16\r\n'],
    [
      'COMMAND INFO MSET none',
      /^\*2\r\n\*10\r\n\$4\r\nmset\r\n:-3\r\n\*2\r\n\+write\r\n\+denyoom\r\n:1\r\n:-1\r\n:2\r\n.*\$-1\r\n$/s,
    ],
    ['TIME', /^\*2\r\n\$10\r\n\d+\r\n\$\d\r\n\d{1,6}\r\n$/],
  ])('answer case %#', async (commands, expected) => {
    const harness = new GatewayHarness();
    const received = await harness.ask(harness.connect(), `${commands}\n`);
    if (typeof expected === 'string') expect(received).toBe(expected);
    else expect(received).toMatch(expected);
  });

  it('stop running in a transaction whose reply has become too large', async () => {
    const harness = new GatewayHarness();
    const echo = encodeCommand('ECHO', 'e'.repeat(MiB));
    const queued = echo.repeat(MAX_GATEWAY_REPLY_BYTES / MiB + 1);
    const received = await harness.ask(harness.connect(), `MULTI\n${queued}EXEC\nPING\n`);
    expect(received.length).toBeGreaterThan(32 * MiB);
    expect(received.slice(-300)).toMatch(/-ERR omnikv did not run this command.*\r\n\+PONG\r\n$/);
  });

  it('close only their own connection if they meet a bug', async () => {
    const harness = new GatewayHarness();
    harness.gateway.scripts.clear = () => {
      throw new TypeError('a bug');
    };
    const socket = harness.connect();
    await harness.ask(socket, 'SET a 1\nSCRIPT FLUSH\nPING\n');
    expect(socket).toMatchObject({ received: NO_QUORUM, isEnded: true });
    expect(await harness.ask(harness.connect(), 'PING\n')).toBe(PONG);
  });

  it('wait for the data commands before them', async () => {
    const harness = new GatewayHarness();
    const socket = harness.connect();
    harness.isClusterSilent = true;
    expect(await harness.ask(socket, 'SET a 1\nPING\nQUIT\nPING\n')).toBe('');
    harness.isClusterSilent = false;
    await harness.settle();
    expect(socket).toMatchObject({ received: `${NO_QUORUM}${PONG}+OK\r\n`, isEnded: true });
  });
});

describe('a password', () => {
  const harness = new GatewayHarness({ password: 'pä ss' });
  const password = Buffer.from('pä ss').toString('latin1');
  const NOAUTH = '-NOAUTH Authentication required.\r\n';

  it('is needed for every other command, and again after RESET', async () => {
    const socket = harness.connect(true);
    for (const command of ['PING', 'SET a 1', 'MULTI', 'INFO', 'CLIENT LIST']) {
      expect(await harness.ask(socket, `${command}\n`)).toBe(NOAUTH);
    }
    expect(await harness.ask(socket, 'HELLO 3\n')).toMatch(/^-NOAUTH HELLO must/);
    for (const command of [
      'AUTH x',
      'AUTH ""',
      `AUTH No-Name! "${password}"`,
      'HELLO 3 AUTH default x',
    ]) {
      expect(await harness.ask(socket, `${command}\nPING\n`)).toMatch(/^-WRONGPASS.*\r\n-NOAUTH/);
    }
    expect(await harness.ask(socket, `AUTH "${password}"\nPING\n`)).toBe(`+OK\r\n${PONG}`);
    expect(await harness.ask(socket, 'RESET\nPING\n')).toBe(`+RESET\r\n${NOAUTH}`);
  });

  it('lifts the limits for the very next command in the same chunk', async () => {
    const hello = encodeCommand('HELLO', '2', 'AUTH', 'default', password);
    expect((await harness.ask(harness.connect(true), hello + ECHO)).endsWith(ECHOED)).toBe(true);
    expect(await harness.ask(harness.connect(true), ECHO)).toContain('unauthenticated bulk length');
  });
});

describe('bad input', () => {
  it('closes the connection after the earlier commands and the error', async () => {
    const harness = new GatewayHarness();
    const socket = harness.connect();
    const error = '-ERR Protocol error: invalid multibulk length\r\n';
    expect(await harness.ask(socket, 'SET a 1\r\n*x\r\nPING\r\n')).toBe(NO_QUORUM + error);
    expect(socket.isEnded).toBe(true);
  });

  it.each(['POST / HTTP/1.1\r\nHost: a', 'PUT / HTTP/1.1\r\nhost: a'])(
    'that is an HTTP request never has its body executed: %j',
    async (head) => {
      const harness = new GatewayHarness();
      const socket = harness.connect();
      expect(await harness.ask(socket, `${head}\r\n\r\nPING\r\n`)).not.toContain('PONG');
      expect(socket.isEnded).toBe(true);
      expect(harness.warnings).toEqual(['http-request']);
    },
  );

  it('that is too large fails its transaction at once, and keeps the connection', async () => {
    const harness = withLimits({ commandBytes: MiB });
    const socket = harness.connect();
    const command = encodeCommand('SET', 'a', 'v'.repeat(MiB));
    expect(await harness.ask(socket, `MULTI\n${command.slice(0, 40)}`)).toMatch(
      /-ERR .*1048576 bytes.*little memory/,
    );
    expect(await harness.ask(socket, `${command.slice(40)}EXEC\n`)).toMatch(/^-EXECABORT/);
  });

  const streamCount = sweep({ part: 1_000, whole: 100_000 });
  it(
    `in ${streamCount} mutated streams has no effect on another client`,
    { timeout: 600_000 },
    async () => {
      const harness = new GatewayHarness({ password: 'secret', maxConnections: 1_000 });
      const bystander = harness.connect();
      await harness.ask(bystander, 'CLIENT SETNAME bystander\n');
      const random = prng(2);
      for (let count = 0; count < streamCount; count += 100) {
        let loginCount = 0;
        for (let index = 0; index < 100; index++) {
          const socket = harness.connect(index % 10 === 0);
          const stream = mutatedStream(random);
          if (Buffer.from(stream).includes('AUTH')) loginCount += 1;
          for (const chunk of randomChunks(stream, random)) socket.send(chunk);
          socket.stream.push(null);
        }
        expect(await harness.ask(bystander, 'CLIENT GETNAME\n')).toBe('$9\r\nbystander\r\n');
        // The reply to a wrong password may be delayed, and its connection stays until then.
        expect(harness.gateway.clients.size).toBeLessThanOrEqual(1 + loginCount);
        harness.scheduler.advance(CLIENT_READ_TIMEOUT_MS);
        await harness.ask(bystander, 'PING\n');
        expect(harness.gateway.clients.size).toBe(1);
      }
      expect(harness.warnings).not.toContain('connection-failed');
      expect(harness.warnings).not.toContain('connection-aborted');
    },
  );
});

describe('back-pressure', () => {
  it('stops a client that pipelines without reading, and loses no reply', async () => {
    const harness = withLimits({ unreadBytes: 1 * MiB });
    const socket = harness.connect();
    socket.stopReading();
    for (let count = 0; count < 300; count++) socket.send(ECHO);
    await harness.settle();
    const [connection] = harness.gateway.clients;
    expect(connection!.unreadBytes).toBeLessThan(1.2 * MiB);
    expect(socket.stream.readableLength).toBeGreaterThan(
      300 * ECHO.length - MAX_REDIS_WAITING_BYTES - 2 * MiB,
    );
    expect(await harness.ask(harness.connect(), 'PING\n')).toBe(PONG);
    socket.resumeReading();
    await harness.settle();
    expect(socket.received === ECHOED.repeat(300)).toBe(true);
  });

  it('closes a stopped client only if it reads nothing for a long time', async () => {
    const harness = withLimits({ unreadBytes: 256 * KiB });
    const socket = harness.connect();
    socket.stopReading();
    for (let count = 0; count < 50; count++) socket.send(ECHO);
    for (let count = 0; count < 5; count++) {
      await harness.settle();
      harness.scheduler.advance(CLIENT_READ_TIMEOUT_MS - 1);
      socket.readOnce();
    }
    await harness.settle();
    expect(socket.stream.destroyed).toBe(false);
    harness.scheduler.advance(CLIENT_READ_TIMEOUT_MS);
    expect(socket.stream.destroyed).toBe(true);
    expect(harness.warnings).toEqual(['client-not-reading']);
  });

  it('limits the unread replies of all clients together', async () => {
    const harness = withLimits({ unreadBudgetBytes: 1 * MiB });
    for (let clients = 0; clients < 10; clients++) {
      const socket = harness.connect();
      socket.stopReading();
      for (let count = 0; count < 40; count++) socket.send(ECHO);
    }
    await harness.settle();
    const sizes = [...harness.gateway.clients].map(({ unreadBytes }) => unreadBytes);
    expect(sizes).toHaveLength(10);
    expect(sizes.reduce((a, b) => a + b)).toBeLessThan(3 * MiB);
    expect(await harness.ask(harness.connect(), ECHO)).toBe(ECHOED);
  });

  it('closes the client with the most unread replies when memory runs out', async () => {
    const harness = withLimits({ totalUnreadBytes: 1 * MiB });
    const sockets = [900, 300].map((kibibytes) => {
      const socket = harness.connect();
      socket.stopReading();
      socket.send(encodeCommand('ECHO', 'v'.repeat(kibibytes * KiB)));
      return socket;
    });
    await harness.settle();
    expect(sockets.map(({ stream }) => stream.destroyed)).toEqual([true, false]);
  });

  it('stops reading from busy clients while the cluster is slow, and continues afterwards', async () => {
    const harness = withLimits({ unansweredBudgetBytes: 256 * KiB });
    harness.isClusterSilent = true;
    const sockets = [harness.connect(), harness.connect()];
    for (const socket of sockets) {
      for (let count = 0; count < 20; count++) socket.send(encodeCommand('SET', 'a', VALUE));
    }
    await harness.settle();
    for (const { stream } of sockets)
      expect(stream.readableLength).toBeGreaterThan(10 * VALUE.length);
    expect(await harness.ask(harness.connect(), 'PING\n')).toBe(PONG);
    harness.isClusterSilent = false;
    await harness.settle();
    for (const { received } of sockets) expect(received).toBe(NO_QUORUM.repeat(20));
  });

  it('rejects the oldest of too many incomplete commands, and keeps its connection', async () => {
    const harness = withLimits({ incompleteBytes: 1 * MiB });
    const command = encodeCommand('ECHO', 'v'.repeat(900 * KiB));
    const [older, newer] = [harness.connect(), harness.connect()];
    await harness.ask(older, command.slice(0, -10));
    await harness.ask(newer, command.slice(0, -10));
    expect(older.received).toMatch(/^-ERR OMNIKV_OVERLOADED/);
    expect(await harness.ask(older, `${command.slice(-10)}PING\n`)).toBe(PONG);
    expect((await harness.ask(newer, command.slice(-10))).length).toBeGreaterThan(900 * KiB);
  });
});

describe('at the connection limit', () => {
  it('rejected clients that stay connected hold only a few file descriptors', async () => {
    const harness = new GatewayHarness({ maxConnections: 1 });
    const [, ...rejected] = Array.from({ length: 100 }, () => harness.connect());
    await harness.settle();
    expect(rejected.filter(({ stream }) => !stream.destroyed)).toHaveLength(16);
  });

  it('a new client replaces an unauthenticated one, and is otherwise told why it cannot connect', async () => {
    const harness = new GatewayHarness({ maxConnections: 2, password: 'secret' });
    const sockets = [
      harness.connect(),
      harness.connect(true),
      harness.connect(),
      harness.connect(),
    ];
    await harness.settle();
    expect(sockets.map(({ stream }) => stream.destroyed)).toEqual([false, true, false, false]);
    expect(sockets[3]).toMatchObject({
      received: '-ERR max number of clients reached\r\n',
      isEnded: true,
    });
  });
});

describe('closing', () => {
  it('answers a client that has ended its input', async () => {
    const harness = new GatewayHarness();
    const socket = harness.connect();
    socket.send('SET a 1\nPING\n*2\r\n$4\r\nECHO');
    socket.stream.push(null);
    await harness.settle();
    expect(socket).toMatchObject({ received: NO_QUORUM + PONG, isEnded: true });
  });

  it('answers the commands in progress, and executes no later one', async () => {
    const harness = new GatewayHarness();
    const [busy, idle] = [harness.connect(), harness.connect()];
    harness.isClusterSilent = true;
    await harness.ask(busy, 'SET a 1\n');
    const closed = harness.gateway.close(5_000);
    await harness.ask(busy, 'PING\n');
    expect([busy.isEnded, idle.isEnded]).toEqual([false, true]);
    harness.isClusterSilent = false;
    await harness.settle();
    expect(busy).toMatchObject({ received: NO_QUORUM, isEnded: true });
    for (const { stream } of [busy, idle]) stream.push(null);
    expect(await closed).toBe(0);
  });

  it('sends no error for a write whose outcome is still unknown when the time is up', async () => {
    const harness = new GatewayHarness();
    const socket = harness.connect();
    harness.isClusterSilent = true;
    await harness.ask(socket, 'INCR a\n');
    const closed = harness.gateway.close(5_000);
    harness.scheduler.advance(5_000);
    expect(await closed).toBe(1);
    harness.isClusterSilent = false;
    await harness.settle();
    expect([socket.received, socket.stream.destroyed]).toEqual(['', true]);
  });
});
