import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { must, omnikv, record } from './commands.mjs';

const [DB1, DB2, INTERRUPTED, EMPTY, APP] = ['db1', 'db2', 'interrupted', 'empty', 'app'].map((name) => `--dir hosts/${name} --timeout 60s`);
const ASIDE = 'data.old-20270101T022113';

/** The address is part of the data, so only one run at a time can use it. */
async function reserveAddress() {
  for (;;) {
    const server = createServer().listen(18644, '127.0.0.1');
    try {
      await once(server, 'listening');
      return server;
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
      await sleep(200);
    }
  }
}

function expectOldData(host) {
  must(`export --from hosts/${host}/${ASIDE} --output ${host}.ndjson`);
  assert.match(readFileSync(`${host}.ndjson`, 'utf8'), /"stock"/);
}

/** A start completes the rescue that the release has committed, and the old cluster's client follows. */
function completeRescue() {
  must(`start ${INTERRUPTED}`);
  assert.equal(record(`authority renew ${APP}`).at(-1).outcome, 'followed');
  assert.equal(must(`get stock ${APP}`).value.value, '40');
  must(`stop ${INTERRUPTED}`);
  expectOldData('interrupted');
}

/** The release has rescued this host and rotated its authority. A lost host that returns must still retire. */
function retireLostHost() {
  must(`start ${DB1}`);
  assert.deepEqual(['stock', 'after'].map((key) => must(`get ${key} ${DB1}`).value.value), ['40', '1']);
  assert.equal(omnikv(`start ${DB2}`).json.error.code, 'OMNIKV_CLUSTER_REPLACED');
  record(`rescue --yes ${DB1}`);
  expectOldData('db1');
}

function rescueOnEmptyHost() {
  must(`backup db1.backup ${DB1}`);
  must(`stop ${DB1}`);
  record(`rescue db1.backup --keep-authority hosts/db1/tls --advertise 127.0.0.1:18645 --listen 127.0.0.1:18645 --yes ${EMPTY}`);
  must(`start ${EMPTY}`);
  assert.equal(must(`get after ${EMPTY}`).value.value, '1');
}

export async function useHosts() {
  const reservation = await reserveAddress();
  try {
    completeRescue();
    retireLostHost();
    rescueOnEmptyHost();
  } finally {
    for (const host of [DB1, DB2, INTERRUPTED, EMPTY]) omnikv(`stop ${host}`);
    reservation.close();
  }
}
