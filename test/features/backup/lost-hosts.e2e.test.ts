/**
 * An operator loses one host of three and then two, and pastes what `omnikv why` prints into a shell.
 * Each "host" is a directory with a port on loopback. The tests build on each other.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { SHORT_SILENCE } from '../../support/rescue-hosts.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.51';

const [redisPort, ...ports] = await freePorts(4);
const survivor = new TempCluster("ada's db");
const hosts: TempCluster[] = [];
let application: Redis;

function newHost(): TempCluster {
  hosts.push(new TempCluster());
  return hosts.at(-1)!;
}

beforeAll(async () => {
  const first = newHost();
  await first.ok('init', '--nodes', '1', '--listen', `${HOST}:${ports[0]}`);
  await first.ok('start');
  for (const [at, host] of [survivor, newHost()].entries()) {
    const { invitation } = await first.json('invite', 'node');
    await host.ok('join', String(invitation), '--listen', `${HOST}:${ports[at + 1]}`);
    await host.ok('start');
  }
  writeFileSync(
    survivor.path('config', 'redis.toml'),
    `listen = "${HOST}:${redisPort}"\ntls = true\n`,
  );
  await survivor.ok('start', 'redis');
  const password = await first.ok('access', 'password', 'shop', '--role', 'writer');
  application = new Redis(`rediss://shop:${password}@${HOST}:${redisPort}`, {
    tls: { ca: readFileSync(first.path('tls', 'ca.pem')) },
    maxRetriesPerRequest: null,
    retryStrategy: () => 100,
  }).on('error', () => undefined);
  await application.rpush('jobs', 'first');
}, 180_000);

afterAll(async () => {
  await Promise.all([survivor, ...hosts].map((host) => host.dispose()));
  application.disconnect();
});

/** Kills the oldest hosts, and returns what `why` prints once that contains `awaited`. */
async function lose(count: number, awaited: string): Promise<string> {
  await survivor.ok('wait', '--for', 'synced');
  for (const host of hosts.splice(0, count)) {
    await host.ok('crash', 'all');
    await host.dispose();
  }
  return await until(async () => {
    const { stdout } = await survivor.run(['why', '--dir', "ada's db"], { cwd: survivor.root });
    return stdout.includes(awaited) && stdout;
  }, `why to print ${awaited}`);
}

/** A paragraph that joins runs on a new host. The others run where `why` did. */
async function type(advice: string): Promise<void> {
  let invitation = '';
  for (const paragraph of advice.split('\n\n').slice(1)) {
    const cwd = paragraph.includes('omnikv join') ? newHost().directory : survivor.root;
    for (const [, line = ''] of paragraph.matchAll(/^ {2}omnikv (.*)$/gm)) {
      const script = `printf '%s\\n' ${line.replace('INVITATION', invitation)}`;
      const words = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trimEnd().split('\n');
      const isRescue = words.includes('rescue');
      const { status, stdout, stderr } = isRescue
        ? await survivor.run([...words, '--yes'], {
            cwd,
            nodeOptions: SHORT_SILENCE,
            timeoutMs: 200_000,
          })
        : await survivor.run(words, { cwd, timeoutMs: 200_000 });
      expect(status, `${line}\n${stderr}`).toBe(0);
      invitation = /^omnikv join (\S+)/.exec(stdout)?.[1] ?? invitation;
      if (isRescue) await type(stdout);
    }
  }
}

async function follow(advice: string): Promise<void> {
  await type(advice);
  await until(async () => {
    const { status, nodes } = await survivor.json('status');
    return status === 0 && (nodes as unknown[]).length === 3;
  }, 'three healthy nodes');
}

it('the commands for one lost host give three nodes with all data', async () => {
  const advice = await lose(1, 'invite node --replace 1');
  expect(advice).toMatch(/stop it for good.*--replace.*theft/s);
  await follow(advice);
  expect(await application.rpush('jobs', 'second')).toBe(2);
}, 180_000);

it('the commands for two lost hosts keep the data, the users and the authority', async () => {
  const advice = await lose(2, 'A rescue');
  expect(advice).toMatch(/may still be serving.*for good.*lost.*intrusion.*omnikv .* rescue/s);
  await follow(advice);
  expect(await application.lrange('jobs', 0, -1)).toEqual(['first', 'second']);
}, 400_000);
