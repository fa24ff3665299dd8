/** `omnikv config` prints what the files accept, and finds the ports that nodes share. */

import { readFileSync, writeFileSync } from 'node:fs';
import { parse } from '@iarna/toml';
import { expect, it, onTestFinished } from 'vitest';

import { serverFields } from '../../../src/core/config/server-settings.ts';
import { PROTOCOL_FIELDS } from '../../../src/core/log/config/config-fields.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

async function created(nodeCount: number, ...flags: string[]): Promise<TempCluster> {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', `${nodeCount}`, ...flags);
  return cluster;
}

const NESTED = `[cluster_config]
configuration_id = 1
nodes = [1]
flexible_quorum = { read_quorum_size = 1, write_quorum_size = 1 }
[server_config]
pid = 1
batch_size = 7
[timing]
count_downtime = false
[http]
listen = "[::1]:9100"
`;

it.each([
  ['that init writes', undefined, { storage: { sync: 'always' }, redis: { work_limit: 5e7 } }],
  [
    'with top-level keys',
    'configuration_id = 1\npid = 1\npeers = []\nbatch_size = 7\n',
    { batch_size: 7 },
  ],
  ['in the nested layout', NESTED, parse(NESTED)],
])('prints a file %s as a file with the same settings', async (_what, text, expected) => {
  const cluster = await created(1);
  const path = cluster.path('config/node1.toml');
  if (text !== undefined) writeFileSync(path, text);
  const shown = await cluster.ok('config');
  expect(parse(shown)).toMatchObject(expected);
  const fields = [...PROTOCOL_FIELDS, ...serverFields(CLUSTER_FEATURES).fields];
  for (const { key } of fields.filter((field) => !['peers', 'nodes'].includes(field.key)))
    expect(shown).toMatch(new RegExp(`^${key} = |^# ${key} is not set`, 'm'));
  writeFileSync(path, shown);
  expect(await cluster.ok('config')).toBe(shown);
});

it('says once what all nodes share, and the rest under each file', async () => {
  const cluster = await created(3, '--redis');
  const path = cluster.path('config/node2.toml');
  writeFileSync(path, readFileSync(path, 'utf8').replace(/^# sync = .*/m, 'sync = "never"'));
  const gateway = 'master_name = "shop"\nhttp = "127.0.0.1:9121"\n';
  writeFileSync(cluster.path('config/redis.toml'), gateway);
  const [shared, ...files] = (await cluster.ok('config'))
    .split(/^# \/.*\.toml$/m)
    .map((part) => parse(part));
  expect(shared).toMatchObject({ configuration_id: 1, timing: { tick_ms: 10 } });
  expect(shared).not.toHaveProperty('storage.sync');
  expect(files).toEqual([
    { pid: 1, peers: [2, 3], logger_file_path: 'logs/node1.log', storage: { sync: 'always' } },
    { pid: 2, peers: [1, 3], logger_file_path: 'logs/node2.log', storage: { sync: 'never' } },
    { pid: 3, peers: [1, 2], logger_file_path: 'logs/node3.log', storage: { sync: 'always' } },
    { master_name: 'shop', http: '127.0.0.1:9121' },
  ]);
});

it.each([
  ['http', '127.0.0.1:9100', 'http', '127.0.0.1:9100', 78],
  ['http', '0.0.0.0:9100', 'network', '127.0.0.1:9100', 78],
  ['http', '[::]:9100', 'http', '127.0.0.1:9100', 78],
  ['http', '0.0.0.0:9100', 'http', '[::1]:9100', 0],
  ['network', '127.0.0.1:9100', 'network', '127.0.0.2:9100', 0],
  ['http', '127.0.0.1:0', 'http', '127.0.0.1:0', 0],
])('with [%s] %s and [%s] %s in two files, exits with %i', async (a, first, b, second, status) => {
  const cluster = await created(2);
  const write = (pid: number, table: string, listen: string) => {
    const text = `configuration_id = 1\npid = ${pid}\npeers = [${3 - pid}]\n[${table}]\nlisten = "${listen}"\n`;
    writeFileSync(cluster.path(`config/node${pid}.toml`), text);
  };
  write(1, a, first);
  write(2, b, second);
  expect((await cluster.json('config')).status).toBe(status);
});
