import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'omnikv/client';
import { must, omnikv, record } from './commands.mjs';
import { expectData } from './data.mjs';
import { recordRedis } from './redis.mjs';

/** The nodes' addresses are part of the data, so only one run at a time can use them. */
async function reserveAddresses() {
  for (;;) {
    const server = createServer().listen(18340, '127.0.0.1');
    try {
      await once(server, 'listening');
      return server;
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
      await sleep(200);
    }
  }
}

export async function useHosts() {
  const reservation = await reserveAddresses();
  // The nodes run in the foreground, so that an interrupted run does not leave its ports in use.
  const nodes = [1, 2, 3].map((id) =>
    spawn(process.execPath, ['node_modules/omnikv/bin/run.js', 'run', `${id}`, '--dir', `hosts/db${id}`], { stdio: ['ignore', 'ignore', 'inherit'] }),
  );
  const exits = nodes.map((node) => once(node, 'exit'));
  try {
    while (omnikv('wait --for synced --dir hosts/db1').status !== 0) {
      await sleep(50);
      assert.deepEqual(nodes.map((node) => node.exitCode), [null, null, null]);
    }
    const kv = await connect({ dir: 'hosts/shop', deadlineMs: 60_000 });
    await expectData(kv);
    assert.equal(await kv.tryLock('shop/job'), undefined);
    await assert.rejects(kv.get('r:text'), { code: 'OMNIKV_NOT_ALLOWED' });
    await kv.close();

    record('put shop/a 1 --dir hosts/shop --timeout 60s');
    record('get shop/a --dir hosts/revoked');
    for (const command of ['access list', 'member list', 'invite reader grafana --prefix shop/', 'access revoke grafana']) {
      record(`${command} --dir hosts/db2`);
    }
    // The recorded authority still signs certificates that the recorded nodes accept.
    const { invitation } = must('invite reader late --dir hosts/db3');
    record('join --token-file - --dir hosts/late', invitation);
    record('get shop/a --dir hosts/late --timeout 60s');
    record('put shop/a 2 --dir hosts/late');

    must('start redis --dir hosts/db1');
    await recordRedis('hosts/db1/run/redis.sock');
  } finally {
    omnikv('stop redis --dir hosts/db1');
    for (const node of nodes) node.kill('SIGKILL');
    await Promise.all(exits);
    reservation.close();
  }
}
