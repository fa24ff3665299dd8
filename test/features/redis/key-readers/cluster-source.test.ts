/** An import reads every primary of a Redis Cluster, and notices each way in which it could miss keys. */

import { expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { Arguments } from '../../../../src/features/redis/engine/model/command.ts';
import {
  parseRedisUrl,
  RedisClusterSource,
  RejectionError,
  type Answer,
  type Exchange,
  type Finding,
} from '../../../../src/features/redis/key-readers/index.ts';

/** A primary with one key, which has the node's name. */
class Node {
  readonly name: string;
  slots: string;
  epoch = 1;
  library = '#!lua name=shop\n-- 1';
  isDown = false;
  onScan = (): void => undefined;
  rejection: RejectionError | undefined;

  constructor(name: string, slots: string) {
    this.name = name;
    this.slots = slots;
  }

  answer([command, word]: Arguments): Answer {
    if (command === 'CLUSTER')
      return `x other:1@2 master - 0 0 9 connected\n${this.name} :0@0 myself,master - 0 0 ${this.epoch} connected ${this.slots}\n`;
    if (command === 'INFO') return 'cluster_enabled:1\r\nnumber_of_libraries:1\r\ndb0:keys=1\r\n';
    if (command === 'FUNCTION') return [['library_code', this.library]];
    if (command === 'SCAN') this.onScan();
    if (command === 'SCAN') return ['0', [this.name]];
    return this.rejection ?? { TYPE: 'string', PTTL: -1, MEMORY: 50 }[command!] ?? word!;
  }
}

function twoNodes() {
  const [a, b] = [new Node('a', '0-99 101-8000'), new Node('b', '100 8001-16383')];
  const dialled: string[] = [];
  const ranges: Answer[][] = [
    [0, 99, ['a', 1, 'a']],
    [100, 100, ['b', 2, 'b', []], ['replica', 3, 'r', []]],
    [101, 8_000, ['a', 1, 'a']],
  ];
  const exchangeOf =
    (node: Node): Exchange =>
    (_db, commands) =>
      Promise.resolve(commands.map((args) => (args[1] === 'SLOTS' ? ranges : node.answer(args))));
  /** The URL is that of a load balancer, which first leads to `a`, and from then on to `b`. */
  const read = async (url = 'redis://balancer:9'): Promise<Finding[]> => {
    const source = await RedisClusterSource.discover(parseRedisUrl(url), exchangeOf(a), (to) => {
      const node = to.port === 1 ? a : b;
      dialled.push(to.name);
      if (node.isDown) return Promise.reject(new OmnikvError('OMNIKV_UNREACHABLE', 'b is down'));
      return Promise.resolve({ exchange: exchangeOf(node), close: () => undefined });
    });
    const findings: Finding[] = [];
    for await (const run of source!.read()) findings.push(...run);
    return findings;
  };
  return { a, b, ranges, dialled, read };
}

const keysOf = (findings: Finding[]) => findings.flatMap((each) => ('key' in each ? each.key : []));
const obstaclesOf = (findings: Finding[]) =>
  findings.flatMap((each) => ('obstacle' in each ? each.obstacle : []));

it('each primary is read once, wherever the URL leads, and a shared library is copied once', async () => {
  const findings = await twoNodes().read();
  expect([keysOf(findings), obstaclesOf(findings)]).toEqual([['a', 'b'], []]);
  expect(findings.filter((each) => 'code' in each)).toHaveLength(1);
});

it('primaries that disagree on a library are an obstacle', async () => {
  const { b, read } = twoNodes();
  b.library += '2';
  expect(obstaclesOf(await read())).toEqual([expect.stringContaining('function library shop')]);
});

it.each([
  ['redis://seed', [null, 2, 'b', []], 'redis://seed:2'],
  ['redis://seed', ['?', 2, 'b', ['ip', '::1']], 'redis://[::1]:2'],
  ['redis://seed', ['10.0.0.2', 2, 'b', ['hostname', 'b.example']], 'redis://10.0.0.2:2'],
  ['rediss://seed', ['10.0.0.2', 2, 'b', ['hostname', 'b.example']], 'rediss://b.example:2'],
])('from %s, the node %j is dialled at %s', async (url, node, address) => {
  const { ranges, dialled, read } = twoNodes();
  ranges[1]![2] = node;
  await read(url);
  expect(dialled).toContain(address);
});

it('a slot without a primary, or with one that is down, makes the source partial', async () => {
  const { a, b, read } = twoNodes();
  a.slots = '0-6 8-99 101-8000';
  expect(obstaclesOf(await read())).toEqual(['the slots 7: no primary that answers has them']);
  b.isDown = true;
  const findings = await read('redis://a:1');
  expect(obstaclesOf(findings).join()).toMatch(/b is down.*the slots 7, 100, 8001-16383/);
  expect(findings).toContainEqual({ isPartial: true });
});

it.each<[string, (a: Node, b: Node) => void]>([
  ['is migrating at the start', (a) => (a.slots += ' [5->-b]')],
  ['has two owners', (_a, b) => (b.slots += ' 5')],
  [
    'moves to a primary that has been read',
    (a, b) => (b.onScan = () => ([a.slots, b.slots] = ['0-8000', '8001-16383'])),
  ],
  ['moves and comes back', (a, b) => (b.onScan = () => a.epoch++)],
  ['begins to move during the last read', (a, b) => (b.onScan = () => (a.slots += ' [100-<-b]'))],
  ['passes to a replica', (a, b) => (a.onScan = () => (b.slots = ''))],
  [
    'moves while its key is read',
    (a) => {
      a.rejection = new RejectionError('ASK 5 b:2');
      a.onScan = () => (a.slots += ' [5->-b]');
    },
  ],
])('the import fails if a slot %s', async (_case, prepare) => {
  const { a, b, read } = twoNodes();
  prepare(a, b);
  await expect(read()).rejects.toMatchObject({ code: 'OMNIKV_SOURCE_CHANGED' });
});
