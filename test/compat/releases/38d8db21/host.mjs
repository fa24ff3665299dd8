import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { answers, record } from './commands.mjs';
import { PASSWORDS } from './data.mjs';
import { openRedis } from './resp.mjs';

/** The addresses are part of the data, so only one run at a time can use them. */
async function reserveAddresses() {
  for (;;) {
    const server = createServer().listen(18344, '127.0.0.1');
    try {
      await once(server, 'listening');
      return server;
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
      await sleep(200);
    }
  }
}

/** Records the name and type of each metric, and the names of its labels. */
function recordMetrics(text) {
  const facts = text.split('\n').flatMap((line) => {
    if (line.startsWith('# TYPE ')) return line.slice(7);
    const [, name, labels] = /^(\w+)\{(.*)\} /.exec(line) ?? [];
    return [...(labels ?? '').matchAll(/(\w+)="[^"]*"/g)].map(([, label]) => `${name}{${label}}`);
  });
  answers.metrics = [...new Set(facts)];
}

/** Runs a node with its gateway, as a service manager does, and uses the gateway over TLS. */
export async function useHost() {
  const reservation = await reserveAddresses();
  const words = ['node_modules/omnikv/bin/run.js', 'run', '--dir', 'host', '--http', '127.0.0.1:18347', '--redis', '127.0.0.1:18346', '--redis-tls'];
  const node = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(node, 'exit');
  const get = (path) => fetch(`http://127.0.0.1:18347${path}`);
  try {
    while ((await get('/readyz').catch(() => undefined))?.status !== 200) {
      await sleep(50);
      assert.equal(node.exitCode, null);
    }
    const redis = openRedis(connect({ host: '127.0.0.1', port: 18346, ca: readFileSync('host/tls/ca.pem') }));
    assert.equal(await redis.call('LRANGE shop:jobs 0 -1'), '-NOAUTH');
    assert.equal(await redis.call(`AUTH shop ${PASSWORDS.shop}`), 'OK');
    assert.deepEqual(await redis.call('SENTINEL GET-MASTER-ADDR-BY-NAME mymaster'), ['127.0.0.1', '18346']);
    assert.deepEqual(await redis.call('BLPOP shop:jobs 0'), ['shop:jobs', 'first']);
    assert.equal(await redis.call('GET other'), '-NOPERM');
    answers['INFO'] = (await redis.call('INFO')).match(/^\w+(?=:)/gm);
    redis.close();
    assert.equal((await get('/livez')).status, 200);
    recordMetrics(await (await get('/metrics')).text());
    for (const command of ['status', 'access list', 'restart redis --timeout 60s']) record(`${command} --dir host`);
  } finally {
    node.kill('SIGTERM');
    await exit;
    reservation.close();
  }
}
