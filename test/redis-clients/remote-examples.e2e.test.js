/** The manual's programs for gateways on other hosts work. Only their addresses and paths are replaced. */

import { copyFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import Redis from 'ioredis';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';

import { codeBlocks } from '../support/console-examples.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { startTlsGateway } from '../support/tls-gateway.ts';
import { LACKS_VENV, VENV_PYTHON } from './programs.js';

const NODE = [process.execPath, '--input-type=module', '-e'];

const cluster = new TempCluster();
let url, shopPassword, redis;

beforeAll(async () => {
  const gateway = await startTlsGateway(cluster);
  url = new URL(gateway.urls[0]);
  shopPassword = (await cluster.json('access', 'password', 'shop', '--role', 'writer')).password;
  copyFileSync(gateway.authorityFile, cluster.path('ca.pem'));
  symlinkSync(join(import.meta.dirname, 'node_modules'), cluster.path('node_modules'));
  redis = new Redis({ path: cluster.path('run', 'redis.sock') });
});
beforeEach(() => redis.flushall());
afterAll(async () => {
  redis?.disconnect();
  await cluster.dispose();
});

function run(interpreter, source, env) {
  const local = source
    .replaceAll(/db\d|jobs-redis/g, url.hostname)
    .replaceAll('6379', url.port)
    .replaceAll('/etc/jobs/', '');
  return execa({ cwd: cluster.directory, env })`${interpreter} ${local}`;
}

const programWith = (page, text) => codeBlocks(page, 'js').find((block) => block.includes(text));

it('ioredis writes through Sentinel discovery', async () => {
  const source = programWith('docs/redis/connecting.md', 'sentinels');
  await run(NODE, source, { REDIS_PASSWORD: shopPassword });
  expect(await redis.get('greeting')).toBe('hello');
});

it.skipIf(LACKS_VENV)('Celery sends a task through Sentinel discovery', async () => {
  const source = codeBlocks('docs/redis/connecting.md', 'python')
    .filter((block) => block.includes('timeouts'))
    .join('');
  await run([VENV_PYTHON, '-c'], `${source}app.send_task("send")`, {
    REDIS_PASSWORD: shopPassword,
  });
  expect(await redis.llen('celery')).toBe(1);
});

it("BullMQ adds a job with the settings for a pod's sidecar", async () => {
  const source = programWith('docs/operate/kubernetes.md', 'REDIS_URL');
  await run(NODE, source, { REDIS_URL: url.href, NODE_EXTRA_CA_CERTS: cluster.path('ca.pem') });
  expect(await redis.llen('bull:mail:wait')).toBe(1);
});

it("BullMQ adds a job with the settings for the chart's Service", async () => {
  const source = programWith('docs/operate/kubernetes.md', 'jobs-redis');
  await run(NODE, source, { REDIS_PASSWORD: url.password });
  expect(await redis.llen('bull:mail:wait')).toBe(1);
});
