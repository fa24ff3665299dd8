/** Several gateways share their scripts and their named clients. */

import { beforeEach, describe, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { sha1Of } from '../../../../src/features/redis/gateway/pipeline/script-bodies.ts';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

let cluster: SimulatedCluster;
let first: SimulatedGateway;
let second: SimulatedGateway;
let here: TestConnection;
let there: TestConnection;

beforeEach(() => {
  cluster = new SimulatedCluster('several gateways', { segmentBytes: 4 << 20 });
  // As with real processes, each gateway numbers its clients from a base of its own.
  first = cluster.startGateway({}, { clientIdBase: 2 ** 32 });
  second = cluster.startGateway({}, { clientIdBase: 2 ** 33 });
  [here, there] = [first.connect(), second.connect()];
});

const NOSCRIPT = '-NOSCRIPT No matching script. Please use EVAL.';
const call = (body: string): string => `EVALSHA ${sha1Of(body)} 0`;
const load = (body: string): string[] => ['SCRIPT', 'LOAD', body];

describe('a script', () => {
  test('runs through another gateway as soon as it is loaded, also after a failover', async () => {
    const [a, b, c] = ["return redis.call('incr', 'n')", 'return 2', 'return 3'] as const;
    await here.run(load(a), load(b), load(c));
    expect(await there.run('SET n 1', call(a), 'GET n', call('unknown'))).toEqual([
      '+OK',
      2,
      '2',
      NOSCRIPT,
    ]);
    cluster.world.kill(cluster.leader!);
    expect(await there.run(`SCRIPT EXISTS ${sha1Of(b).toUpperCase()} ${sha1Of('')} x`)).toEqual([
      [1, 0, 0],
    ]);
    const replies = await there.run('MULTI', call(b), call(''), call(c), 'EXEC', 'GET n');
    expect(replies.slice(-2)).toEqual([[2, NOSCRIPT, 3], '2']);
  });

  test('that EVAL has cached is shared a moment later, unless it does not compile', async () => {
    await here.run(['EVAL', 'return 1', '0'], ['EVAL', 'error()', '0'], ['EVAL', '(', '0']);
    await cluster.pass(200);
    const sha1s = ['return 1', 'error()', '('].map(sha1Of);
    expect(await there.run(['SCRIPT', 'EXISTS', ...sha1s])).toEqual([[1, 1, 0]]);
  });

  test('above 1 MiB is shared', async () => {
    const body = `return 5 --${'x'.repeat(1_100_000)}`;
    await here.run(load(body));
    expect(await there.run(call(body))).toEqual([5]);
  });

  test('is flushed on all gateways, and can be loaded again at once', async () => {
    await here.run(load('return 1'), load('return 2'));
    await there.run(call('return 1'), call('return 2'));
    expect(await here.run('SCRIPT FLUSH', call('return 1'))).toEqual(['+OK', NOSCRIPT]);
    await here.run(load('return 2'));
    await cluster.pass(1_500);
    expect(await there.run(call('return 1'), call('return 2'))).toEqual([NOSCRIPT, 2]);
  });

  test('belongs to its user on every gateway (G40)', async () => {
    const [shop, bank] = [
      await first.addUser('shop', { role: 'reader' }),
      await first.addUser('bank'),
    ];
    await (await first.logIn(shop)).run(load('return 1'));
    for (const other of [there, await second.logIn(bank)]) {
      expect(await other.run(call('return 1'), 'SCRIPT FLUSH')).toEqual([NOSCRIPT, '+OK']);
    }
    expect(await (await second.logIn(shop)).run(call('return 1'))).toEqual([1]);
  });

  test('that is loaded without a quorum is shared when the quorum is back', async () => {
    first.intercept = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
    expect(await here.run(load('return 1'))).toEqual([sha1Of('return 1')]);
    first.intercept = () => undefined;
    await cluster.pass(1_500);
    expect(await there.run(call('return 1'))).toEqual([1]);
  });

  test('that was loaded outlasts a flood of generated ones, which take bounded memory', async () => {
    await here.run(load('return 0'));
    const generated = Array.from({ length: 2_100 }, (_, at) => `return ${at + 1}`);
    await here.run(...generated.map((body) => ['EVAL', body, '0']));
    await cluster.pass(1_000);
    expect(await there.run(call('return 0'), call('return 1'), call('return 2100'))).toEqual([
      0,
      NOSCRIPT,
      2_100,
    ]);
  });
});

test("an application's start leaves the log idle after its end", async () => {
  const replies = await here.run(
    'HELLO 3 SETNAME worker',
    'CLIENT TRACKING ON OPTIN',
    ['CONFIG', 'SET', 'notify-keyspace-events', '', 'maxmemory-policy', 'noeviction'],
    'CONFIG SET slowlog-max-len 128',
    'CONFIG GET *',
    'INFO all',
    'SCRIPT FLUSH',
    load('return 1'),
    'PSUBSCRIBE __keyevent@0__:*',
  );
  expect(replies.filter((reply) => typeof reply === 'string' && reply[0] === '-')).toEqual([]);
  await cluster.pass(1_000);
  await here.run('QUIT');
  await cluster.pass(1_000);
  const { stateMachine } = cluster.world.node(cluster.leader!);
  const { appliedIdx } = stateMachine;
  await cluster.pass(6_000);
  expect(stateMachine.appliedIdx).toBe(appliedIdx);
});

describe('CLIENT LIST', () => {
  async function namesAt(connection: TestConnection, filter = ''): Promise<string[]> {
    const [text] = (await connection.run(`CLIENT LIST${filter}`)) as [string];
    return text.match(/(?<= name=)\S+/g) ?? [];
  }

  test('shows the named clients of other gateways for as long as they are connected', async () => {
    const [worker, listener] = [first.connect(), first.connect()];
    await worker.run('CLIENT SETNAME worker', 'SELECT 3');
    await listener.run('HELLO 2 SETNAME listener', 'SUBSCRIBE c');
    await cluster.pass(20_000);
    expect(await namesAt(here)).toEqual(['worker', 'listener']);
    expect(await namesAt(there, ' TYPE pubsub')).toEqual(['listener']);
    const [text] = (await there.run('CLIENT LIST')) as [string];
    const [, id] = /id=(\d+) .* name=worker .* db=3 /.exec(text)!;
    expect(await namesAt(there, ` ID ${id!}`)).toEqual(['worker']);
    // An id of another gateway must not hit the local client that has the same number there.
    second.connect();
    expect(await there.run(`CLIENT KILL ID ${id!}`)).toEqual([0]);
    await worker.run('QUIT');
    await cluster.pass(1_000);
    expect(await namesAt(there)).toEqual(['listener']);
  });

  test('forgets a gateway that is away, and shows its clients again when it is back', async () => {
    await here.run('CLIENT SETNAME worker');
    await cluster.pass(1_000);
    first.intercept = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
    await cluster.pass(16_000);
    expect(await namesAt(there)).toEqual([]);
    first.intercept = () => undefined;
    await cluster.pass(6_000);
    expect(await namesAt(there)).toEqual(['worker']);
    await cluster.until(first.gateway.close(5_000));
    expect(await namesAt(there)).toEqual([]);
  });

  test('shows a user only its own clients (G39)', async () => {
    const [shop, bank] = [await first.addUser('shop'), await first.addUser('bank')];
    await (await first.logIn(shop)).run('CLIENT SETNAME of-shop');
    await here.run('CLIENT SETNAME of-owner');
    await cluster.pass(1_000);
    expect(await namesAt(await second.logIn(shop))).toEqual(['of-shop']);
    expect(await namesAt(await second.logIn(bank))).toEqual([]);
    expect(await namesAt(there)).toEqual(['of-shop', 'of-owner']);
  });
});
