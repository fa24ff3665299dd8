/** `omnikv import` copies a real Redis Cluster, whose nodes announce IP addresses and use TLS. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { Hosts, lacksHosts, type Host } from '../support/hosts.ts';
import { until } from '../support/until.ts';

const PORTS = ['7001', '7002', '7003'];
const TLS = ['--tls', '--cacert', 'cert.pem'];
const IMPORT = ['import', 'rediss://old:7002', '--redis-ca', 'cert.pem', '--dir', 'new'];
const LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
const KEY_COUNT = 300;

describe.skipIf(lacksHosts())('a Redis Cluster of three primaries', { timeout: 300_000 }, () => {
  let hosts: Hosts;
  let host: Host;
  const shell = async (command: string[], input?: string): Promise<string> =>
    (await host.exec(command, input === undefined ? {} : { input })).stdout.trim();
  const redis = (port: string, ...words: string[]) =>
    shell(['redis-cli', ...TLS, '-p', port, ...words]);
  const copied = (...words: string[]) => shell(['redis-cli', '-s', 'new/run/redis.sock', ...words]);

  beforeAll(async () => {
    hosts = await Hosts.create(['old']);
    host = hosts.get('old');
    const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
    const files = '-subj /CN=old -addext subjectAltName=DNS:old -keyout key.pem -out cert.pem';
    await shell(`${request} ${files}`.split(' '));
    for (const port of PORTS) {
      const settings = `--port 0 --tls-port ${port} --protected-mode no --logfile ${port}.log
        --tls-cert-file cert.pem --tls-key-file key.pem --tls-ca-cert-file cert.pem
        --tls-auth-clients no --tls-cluster yes --cluster-enabled yes --cluster-config-file ${port}.conf`;
      host.spawn(['redis-server', ...settings.split(/\s+/), '--save', '']);
      await until(async () => (await redis(port, 'ping')) === 'PONG', `the Redis at ${port}`);
    }
    const nodes = PORTS.map((port) => `127.0.0.1:${port}`);
    await shell(['redis-cli', ...TLS, '--cluster', 'create', ...nodes, '--cluster-yes']);
    for (const port of PORTS) {
      await until(async () => /state:ok/.test(await redis(port, 'cluster', 'info')), 'the slots');
      await redis(port, 'function', 'load', LIBRARY);
    }
    const lines = Array.from({ length: KEY_COUNT }, (_, n) => `rpush list:${n} a ${n}\n`);
    await shell(['redis-cli', ...TLS, '-c', '-p', '7001'], lines.join(''));
    await host.ok('init', '--dir', 'new', '--nodes', '1', '--redis');
    await host.ok('start', '--dir', 'new');
  }, 300_000);
  afterAll(() => hosts.close());

  it('is not copied while a slot moves', async () => {
    await redis(
      '7001',
      'cluster',
      'setslot',
      '5',
      'migrating',
      await redis('7003', 'cluster', 'myid'),
    );
    const { error } = await host.json(...IMPORT, '--skip-unsupported');
    await redis('7001', 'cluster', 'setslot', '5', 'stable');
    expect(error).toMatchObject({ code: 'OMNIKV_SOURCE_CHANGED' });
    expect(await copied('dbsize')).toBe('0');
  });

  it('is copied whole from the URL of one node', async () => {
    const { status, stderr } = await host.run(IMPORT);
    expect([status, stderr]).toEqual([0, expect.stringContaining('reading 3 primaries')]);
    await host.ok(...IMPORT, '--compare');
    expect(await copied('dbsize')).toBe(String(KEY_COUNT));
    expect(await copied('lrange', 'list:299', '0', '-1')).toBe('a\n299');
    expect(await copied('fcall', 'one', '0')).toBe('1');
  });

  it('is not copied while a primary is down', async () => {
    await copied('flushall');
    await redis('7003', 'shutdown', 'nosave');
    const { status, stderr } = await host.run(IMPORT);
    expect([status, stderr]).toEqual([64, expect.stringContaining('the slots 10923-16383')]);
    expect(await copied('dbsize')).toBe('0');
  });
});
