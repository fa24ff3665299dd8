import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { must, omnikv, record } from './commands.mjs';

const [DB1, APP] = ['--dir hosts/db1', '--dir hosts/app'];

/** The address is part of the data, so only one run at a time can use it. */
async function reserveAddress() {
  for (;;) {
    const server = createServer().listen(18544, '127.0.0.1');
    try {
      await once(server, 'listening');
      return server;
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
      await sleep(200);
    }
  }
}

function expectClient() {
  for (const key of ['shop:stock', 'cart:stock']) assert.equal(must(`get ${key} ${APP} --timeout 60s`).value.value, '40');
  assert.equal(omnikv(`get other ${APP} --timeout 60s`).json.error.code, 'OMNIKV_NOT_ALLOWED');
}

/** Finishes the rotation that the recorded host has begun, and then replaces its cluster by a restore. */
export async function useHosts() {
  const reservation = await reserveAddress();
  try {
    must(`start ${DB1} --timeout 60s`);
    expectClient();
    for (const command of [`authority ${DB1}`, `authority renew ${APP}`, `authority switch --yes ${DB1}`, `authority finish ${DB1}`, `access list ${DB1}`]) {
      record(`${command} --timeout 60s`);
    }
    expectClient();
    must(`stop ${DB1}`);
    cpSync('hosts/db1/tls', 'saved-tls', { recursive: true });
    record(`export --from hosts/db1/data --output old.ndjson`);
    record(`restore --from hosts/db1/data --force --nodes 1 --listen 127.0.0.1:18545 --keep-authority saved-tls --keep-clients --replace-cluster ${DB1}`);
    must(`start ${DB1} --timeout 60s`);
    record(`authority renew ${APP} --timeout 60s`);
    expectClient();
  } finally {
    omnikv(`stop ${DB1}`);
    reservation.close();
  }
}
