/**
 * The steps of docs/operate/deploy.md and docs/redis/connecting.md lead from three empty hosts to
 * a Redis URL that works on a fourth.
 */

import { spawnSync } from 'node:child_process';
import { describe, expect, it, onTestFinished } from 'vitest';

import { readRoot } from '../style/sources.ts';
import { Hosts, lacksHosts } from '../support/hosts.ts';
import { OMNIKV } from '../support/run-process.ts';
import { until } from '../support/until.ts';

const NAMES = ['db1', 'db2', 'db3'];
const lacksRedisCli = spawnSync('redis-cli', ['--version']).error !== undefined;

describe.skipIf(lacksHosts() || lacksRedisCli)('the deployment guide', { timeout: 600_000 }, () => {
  it('gives an application a URL for each of three hosts', async () => {
    const guide = readRoot('docs/operate/deploy.md') + readRoot('docs/redis/connecting.md');
    const runFlags = [/RUN_FLAGS=.* (--http \S+)/, /`(--redis \S+)` in its/].flatMap((pattern) =>
      pattern.exec(guide)![1]!.split(' '),
    );
    const hosts = await Hosts.create([...NAMES, 'app']);
    onTestFinished(() => hosts.close());
    const [db1, app] = [hosts.get('db1'), hosts.get('app')];
    const gatewaysAreReady = (count: number) => {
      return until(async () => {
        const { gateways = [] } = await db1.json('status');
        return (
          (gateways as { state: string }[]).filter(({ state }) => state === 'ready').length ===
          count
        );
      }, `${count} ready gateways`);
    };

    for (const [index, name] of NAMES.entries()) {
      const host = hosts.get(name);
      const network = ['--listen', '[::]:16664', '--advertise', name];
      if (index === 0) await host.ok('init', '--nodes', '1', ...network);
      else await host.ok('join', String((await db1.json('invite', 'node')).invitation), ...network);
      host.spawn([...OMNIKV, 'run', ...runFlags]).child.stderr?.resume();
      await gatewaysAreReady(index + 1);
    }
    expect(await db1.ok('status')).toContain('Redis gateway of node 3 at rediss://db3:6379: ready');

    const { password } = await db1.json('access', 'password', 'shop', '--role', 'writer');
    const { stdout: authority } = await db1.exec(['cat', 'tls/ca.pem']);
    await app.exec(['sh', '-c', 'cat > ca.pem'], { input: authority });
    const [, command = ''] = /^(export REDIS_URL=rediss:.*\nredis-cli .*)$/m.exec(guide) ?? [];
    for (const [index, name] of NAMES.entries()) {
      const script = command.replace('PASSWORD', String(password)).replace('db1', name);
      expect(await app.exec(['sh', '-c', script])).toMatchObject({ stdout: `${index + 1}\n` });
    }
  });
});
