/** The counters of each connection, and the way of the busiest clients from the gateways to `top`. */

import { expect, it } from 'vitest';

import { busyClientLines } from '../../../../src/features/monitor/cli/draw-busy-clients.ts';
import type { ClientTraffic } from '../../../../src/core/store/wire/client-traffic.ts';
import type { GatewayReport } from '../../../../src/core/store/wire/node-status.ts';
import { busyClientsOf } from '../../../../src/features/redis/admin/busy-clients.ts';
import type { FullOverview } from '../../../../src/features/monitor/findings/readings/full-overview.ts';
import { Client, type Request } from '../../../../src/core/client/client.ts';
import { TrafficReports } from '../../../../src/features/redis/node/traffic-reports.ts';
import { withTraffic } from '../../../../src/features/redis/gateway/process/report-sinks.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const pings = (count: number): string[] => Array<string>(count).fill('PING');

function traffic(name: string, commandsPerSecond: number, outputBytesPerSecond = 0): ClientTraffic {
  const rates = { commandsPerSecond, inputBytesPerSecond: 0, outputBytesPerSecond };
  return { name, user: 'shop', host: 'app', connectionCount: 1, ...rates };
}

it("CLIENT LIST counts a connection's commands and bytes, and shows a user only its own", async () => {
  const gateway = new SimulatedCluster('list').startGateway();
  await gateway.connect().run(...pings(3));
  const [list, info] = await gateway.connect().run('CLIENT LIST', 'CLIENT INFO');
  expect(list).toMatch(/^id=1 .* tot-net-in=42 tot-net-out=21 tot-cmds=3\n/);
  expect(info).toMatch(/ lib-ver=\n$/);
  const shop = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
  expect(String(await shop.run('CLIENT LIST')).match(/tot-cmds=\d+/g)).toEqual(['tot-cmds=1']);
});

it('a gateway sums connections by name, user and host, including those that have closed', async () => {
  const cluster = new SimulatedCluster('sums');
  const gateway = cluster.startGateway();
  const auth = await gateway.addUser('shop');
  const [poller, idle] = [gateway.connect('127.0.0.1'), await gateway.logIn(auth)];
  await poller.run(auth, 'CLIENT SETNAME poller');
  await idle.run('CLIENT SETNAME idle');
  gateway.gateway.measureTraffic('db1');
  const startMs = gateway.gateway.uptimeMs;

  await poller.run(...pings(20));
  await gateway.connect('stranger').run(...pings(50));
  for (let count = 0; count < 10; count++)
    await gateway.connect('web').run(auth, ...pings(4), 'QUIT');
  await cluster.pass(2_000 - (gateway.gateway.uptimeMs - startMs));
  expect(gateway.gateway.measureTraffic('db1')).toMatchObject([
    { name: '', user: 'shop', host: 'web', connectionCount: 10, commandsPerSecond: 30 },
    { name: 'poller', host: 'db1', commandsPerSecond: 10, inputBytesPerSecond: 140 },
  ]);
  await cluster.pass(1_000);
  expect(gateway.gateway.measureTraffic('db1')).toEqual([]);
});

it.each([
  [['GET feature:flags', 'GET other:a', 'GET feature:x', 'PING'], 'get', 'feature:'],
  [['EVAL return 1 {app}:mail:wait'], 'eval', '{app}:'],
  [['EVAL return 0 argument:a'], 'eval', ''],
  [['GET secret'], 'get', ''],
  [['GET secret:'], 'get', ''],
  [['GET 5f4dcc3b5aa765d6:cart'], 'get', ''],
  [['GET zoe@example.com:cart'], 'get', ''],
  [['ECHO secret:a'], 'echo', ''],
])(
  'the busiest connection without a name is told by %j, and by no secret',
  async (commands, command, keyPrefix) => {
    const cluster = new SimulatedCluster('unnamed');
    const gateway = cluster.startGateway();
    const [quiet, busy] = [gateway.connect(), gateway.connect()];
    await busy.run(...pings(50));
    gateway.gateway.measureTraffic('db1');
    await quiet.run('PING');
    await busy.run(...commands, ...commands);
    expect(gateway.gateway.measureTraffic('db1')).toMatchObject([
      { name: '', connectionCount: 2, busiest: { id: 2, command, keyPrefix } },
    ]);
  },
);

it('top shows the busiest connection of all gateways, but no key to a restricted credential (G90)', () => {
  const node = new TrafficReports({ nowMs: () => 0 });
  for (const port of [5, 51_234, 7]) {
    const busiest = { id: 1, port, commandsPerSecond: port, command: 'get', keyPrefix: 'bank:' };
    node.record('shop', { gateway: `${port}`, clients: [{ ...traffic('', port), busiest }] });
  }
  const lineFor = (credential?: string) => {
    const busyClients = busyClientsOf([{ status: { clientTraffic: node.list(credential) } }]);
    return busyClientLines({ busyClients } as unknown as FullOverview, {
      columns: 120,
      rows: 3,
    })[2];
  };
  expect(lineFor()).toContain('  get bank:* (port 51234)  ');
  expect(lineFor('shop')).toContain('  get (port 51234)  ');
});

it.each([
  ['bull:bWFpbA==', 'bull:mail'],
  ['{app}:jobs:Y2Fmw6k=:w:first', '{app}:jobs:café:w:first'],
  ['bull:cGRm:qe', 'bull:pdf:qe'],
  ...['app:main', 'app:work', 'shop:frontend', 'bWFpbA=='].map((name) => [name, name]),
])('the client %s is shown as %s', (name, label) => {
  const clientTraffic = [{ gateway: 'a', ageMs: 0, clients: [traffic(name, 1)] }];
  expect(busyClientsOf([{ status: { clientTraffic } }])).toMatchObject([{ name, label }]);
});

it('an idle gateway sends one empty list, and then nothing', async () => {
  const sent: number[] = [];
  const onRequest = (request: Request) =>
    request.kind === 'gatewayConnections' && sent.push(request.notice.clients.length);
  const client = new Client({
    send: (request, _options, settle) => settle.resolve(onRequest(request) as never),
    close: () => undefined,
  });
  const rounds = [[], [traffic('a', 1)], [], []];
  const place = { client, socket: 'redis.sock', signal: new AbortController().signal };
  const sink = withTraffic(
    () => Promise.resolve(),
    place,
    () => rounds.shift()!,
  );
  while (rounds.length > 0) await sink({} as GatewayReport);
  expect(sent).toEqual([1, 0]);
});

it("the newest reports of all gateways are added up, and a dead gateway's report ends", () => {
  let nowMs = 0;
  const nodes = [1, 2].map(() => new TrafficReports({ nowMs: () => nowMs }));
  const shown = (credential?: string) =>
    busyClientsOf(nodes.map((node) => ({ status: { clientTraffic: node.list(credential) } }))).map(
      ({ name, commandsPerSecond }) => `${name} ${commandsPerSecond}`,
    );
  nodes[0]!.record('shop', { gateway: 'a', clients: [traffic('old', 900)] });
  nodes[0]!.record('bank', { gateway: 'a', clients: [traffic('api', 5), traffic('audit', 7)] });
  nowMs = 1_000;
  nodes[1]!.record('shop', { gateway: 'a', clients: [traffic('api', 3)] });
  expect(shown()).toEqual(['api 8', 'audit 7']);
  expect(shown('shop'), 'a restricted credential (G90)').toEqual(['api 3']);
  nowMs = 5_500;
  expect(shown()).toEqual(['api 3']);
});

it('the client with the most bytes is shown even if it sends few commands', () => {
  const clients = [traffic('export', 1, 9e7), ...[...'abcdef'].map((name) => traffic(name, 50))];
  const shown = busyClientsOf([
    { status: { clientTraffic: [{ gateway: 'a', ageMs: 0, clients }] } },
  ]);
  expect(shown.map(({ name }) => name)).toEqual([...'abcd', 'export']);
});

it('top cuts long names to the screen, and prints no control character', () => {
  const busyClients = [
    traffic('x'.repeat(128), 12_000, 2_048),
    traffic('\u001b[2J\n', 3),
    traffic('', 1),
  ].map((client) => ({ ...client, label: client.name }));
  const picture = { busyClients } as unknown as FullOverview;
  const lines = busyClientLines(picture, { columns: 80, rows: 4 });
  expect(lines.slice(1).map(({ length }) => length)).toEqual([80, 80, 80]);
  expect(lines[2]).toMatch(/^x+… {2}shop {2}app +- +1 +12000 /);
  expect(lines[3]).toMatch(/^\\x1b\[2J\\x0a /);
});
