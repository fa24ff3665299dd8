import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { answers, omnikv, record } from './commands.mjs';
import { logIn, PASSWORDS, withRedis } from './data.mjs';
import { openRedis } from './resp.mjs';

/** The addresses are part of the data, so only one run at a time can use them. */
async function reserveAddresses() {
  for (;;) {
    const server = createServer().listen(18444, '127.0.0.1');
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
async function recordMetrics(name, port) {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const facts = text.split('\n').flatMap((line) => {
    if (line.startsWith('# TYPE ')) return line.slice(7);
    const [, metric, labels] = /^(\w+)\{(.*)\} /.exec(line) ?? [];
    return [...(labels ?? '').matchAll(/(\w+)="[^"]*"/g)].map(([, label]) => `${metric}{${label}}`);
  });
  answers[name] = [...new Set(facts)];
}

/** Runs two nodes as a service manager does, and a gateway beside an application, all over TLS. */
export async function useHosts() {
  const reservation = await reserveAddresses();
  const children = [];
  const run = (command) => {
    const child = spawn(process.execPath, ['node_modules/omnikv/bin/run.js', ...command.split(' ')], { stdio: ['ignore', 'ignore', 'inherit'] });
    children.unshift({ child, exit: once(child, 'exit') });
  };
  const until = async (isDone) => {
    while (!(await isDone())) {
      await sleep(100);
      for (const { child } of children) assert.equal(child.exitCode, null);
    }
  };
  const isReady = async (port) => (await fetch(`http://127.0.0.1:${port}/readyz`).catch(() => undefined))?.status === 200;
  try {
    run('run --dir hosts/db1 --redis 127.0.0.1:18447 --redis-tls --http 127.0.0.1:18448');
    run('run --dir hosts/db2');
    await until(() => isReady(18448));
    const redis = openRedis(connect({ host: '127.0.0.1', port: 18447, ca: readFileSync('hosts/db1/tls/ca.pem') }));
    assert.equal(await redis.call('GET shop:stock'), '-NOAUTH');
    assert.equal(await logIn(redis, 'shop', PASSWORDS[0]), 'OK');
    assert.equal(await redis.call('GET shop:stock'), '40');
    redis.close();
    run('redis --dir hosts/app --http 127.0.0.1:18449');
    await until(() => isReady(18449));
    await withRedis('hosts/app/run/redis.sock', async (expect) => {
      await expect('INCR shop:stock', 41);
      await expect('GET other', '-NOPERM');
    });
    await recordMetrics('metrics of a gateway', 18449);
    await until(() => {
      const reported = omnikv('status --dir hosts/db2').json.gateways?.find(({ credential }) => credential === 'app');
      return (answers['status of a gateway'] = reported && Object.keys(reported));
    });
    for (const command of ['access list --dir hosts/db2', 'get shop:stock --dir hosts/app']) record(`${command} --timeout 60s`);
  } finally {
    for (const { child, exit } of children) {
      child.kill('SIGTERM');
      await exit;
    }
    reservation.close();
  }
}
