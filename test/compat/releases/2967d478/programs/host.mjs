import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { answers, must, record } from './commands.mjs';
import { openRedis } from './resp.mjs';

const [NODE, REDIS, HTTP] = process.env.OMNIKV_TEST_PORTS.split(',').map(Number);
const get = (path) => fetch(`http://127.0.0.1:${HTTP}${path}`);

/** Records the name and type of each metric, and the names of its labels. */
function recordMetrics(text) {
  const facts = text.split('\n').flatMap((line) => {
    if (line.startsWith('# TYPE ')) return line.slice(7);
    const [, name, labels] = /^(\w+)\{(.*)\} /.exec(line) ?? [];
    return [...(labels ?? '').matchAll(/(\w+)="[^"]*"/g)].map(([, label]) => `${name}{${label}}`);
  });
  answers['metrics of a host'] = [...new Set(facts)];
}

async function useGateway(password) {
  const redis = openRedis(connect({ host: '127.0.0.1', port: REDIS, ca: readFileSync('db1/tls/ca.pem') }));
  assert.equal(await redis.call('GET shop:stock'), '-NOAUTH');
  // A busy node asks the client to try again.
  while ((await redis.call(`AUTH shop ${password}`)) === '-LOADING');
  assert.deepEqual(await redis.call('SENTINEL GET-MASTER-ADDR-BY-NAME mymaster'), ['127.0.0.1', String(REDIS)]);
  assert.equal(await redis.call('GET shop:stock'), '40');
  assert.equal(await redis.call('GET other'), '-NOPERM');
  redis.close();
}

/** Runs a node with its gateway, as a service manager does, and uses both over TLS. */
export async function useHost() {
  must(`init --nodes 1 --listen 127.0.0.1:${NODE} --dir db1`);
  const words = `node_modules/omnikv/bin/run.js run --dir db1 --http 127.0.0.1:${HTTP} --redis 127.0.0.1:${REDIS} --redis-tls`;
  const node = spawn(process.execPath, words.split(' '), { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(node, 'exit');
  try {
    while ((await get('/readyz').catch(() => undefined))?.status !== 200) {
      await sleep(100);
      assert.equal(node.exitCode, null);
    }
    const { invitation } = record('invite writer app --prefix shop: --dir db1 --timeout 60s').at(-1);
    record('join --token-file - --dir app', invitation);
    for (const command of ['put shop:stock 40', 'get other', 'authority renew']) record(`${command} --dir app --timeout 60s`);
    await useGateway(must('access password shop --role writer --prefix shop: --dir db1 --timeout 60s').password);
    assert.equal((await get('/livez')).status, 200);
    recordMetrics(await (await get('/metrics')).text());
    for (const command of ['access list', 'authority', 'access revoke app']) record(`${command} --dir db1 --timeout 60s`);
    // The first run stops, so that the gateway's clients can get the new tls/ca.pem.
    for (let run = 0; run < 2; run++) record('authority replace --save saved-tls --yes --dir db1 --timeout 60s');
  } finally {
    node.kill('SIGTERM');
    await exit;
  }
}
