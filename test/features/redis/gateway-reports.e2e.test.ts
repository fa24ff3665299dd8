/** What the cluster and the health checks say about a gateway beside an application. */

import { appendFileSync, readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

it('a gateway is listed while it runs and missed after it stops, and both ends say so if a restore locks it out', async () => {
  const [cluster, application] = [new TempCluster(), new TempCluster()];
  onTestFinished(async () => {
    await application.run(['stop']);
    await Promise.all([application.dispose(), cluster.dispose()]);
  });
  const [port, redis, http] = await freePorts(3);
  const node = ['--nodes', '1', '--listen', `127.0.0.1:${port}`];
  const readiness = async () => (await fetch(`http://127.0.0.1:${http}/readyz`)).text();
  const status = async () => JSON.stringify(await cluster.json('status'));
  const shows = (read: () => Promise<string>, pattern: RegExp) =>
    until(async () => pattern.test(await read()), String(pattern));
  await cluster.ok('init', ...node);
  await cluster.ok('start');
  const { invitation } = await cluster.json('invite', 'writer', 'shop');
  await application.ok('join', String(invitation), '--redis', String(redis));
  appendFileSync(application.path('config', 'redis.toml'), `\nhttp = "127.0.0.1:${http}"\n`);
  await application.ok('restart', 'redis');
  await shows(readiness, /^ok/);
  await shows(() => cluster.ok('metrics'), /^omnikv_redis_is_ready\{gateway="shop@.*\} 1$/m);
  expect(await cluster.json('status')).toMatchObject({ gateways: [{ credential: 'shop' }] });

  await application.ok('stop');
  await shows(status, /"gateways":\[\]/);
  expect(await application.json('status')).toMatchObject({ status: 3, health: 'degraded' });
  await cluster.ok('restart');
  await shows(() => cluster.ok('metrics'), /^omnikv_redis_expected 1$/m);
  await shows(status, /"id":"gatewayMissing"/);
  expect(await cluster.run(['status'])).toMatchObject({
    status: 3,
    stderr: expect.stringContaining('omnikv redis --forget'),
  });
  expect((await application.json('redis', '--forget')).error?.code).toBe('OMNIKV_FORBIDDEN');
  await cluster.ok('redis', '--forget');
  await cluster.ok('status');
  expect(await cluster.ok('metrics')).toContain('\nomnikv_redis_expected 0\n');

  await application.ok('start');
  await shows(() => cluster.ok('metrics'), /^omnikv_redis_expected 1$/m);
  await cluster.ok('backup', 'all.omnikv');
  await cluster.ok('stop');
  await cluster.ok('restore', 'all.omnikv', '--force', ...node);
  await cluster.ok('start');
  await shows(readiness, /locked out/);
  await shows(status, /is locked out: its certificate \(writer shop\)/);
  expect(await cluster.json('status')).toMatchObject({ status: 0, health: 'healthy' });
  expect(await cluster.ok('metrics')).toContain('\nomnikv_redis_expected 0\n');
  const log = () => readFileSync(application.path('logs', 'redis.log'), 'utf8');
  await until(() => log().includes('"locked-out"'), log);
}, 120_000);
