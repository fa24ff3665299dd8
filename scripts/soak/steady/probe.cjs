/**
 * Is preloaded into each process of the cluster, and reports its memory after a forced collection
 * at the socket `ROLE-PID.sock` in the directory `OMNIKV_SOAK_PROBES`.
 *
 * The process whose role is `OMNIKV_SOAK_LEAK` keeps a little memory for everything that it writes to a
 * socket. That is the control: the soak must then fail.
 */

const { readdirSync } = require('node:fs');
const { createServer, Socket } = require('node:net');
const { basename } = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const { setFlagsFromString } = require('node:v8');
const { runInNewContext } = require('node:vm');

const LEAK_BYTES = 4_096;

/** Dead buffers are freed by a background thread, for which the next collection waits. */
async function measure() {
  setFlagsFromString('--expose-gc');
  for (let count = 0; count < 3; count++) {
    runInNewContext('gc')();
    await sleep(20);
  }
  const { heapUsed, external } = process.memoryUsage();
  return { heldBytes: heapUsed + external, fileCount: readdirSync('/proc/self/fd').length };
}

function plantLeak() {
  const leaked = [];
  const { write } = Socket.prototype;
  Socket.prototype.write = function (...args) {
    leaked.push(new Uint8Array(LEAK_BYTES));
    return write.apply(this, args);
  };
}

const { OMNIKV_SOAK_PROBES: directory, OMNIKV_SOAK_LEAK: leakingRole } = process.env;
if (directory !== undefined) {
  const script = basename(process.argv[1]);
  const role = /gateway|archiver/.exec(script)?.[0] ?? 'node';
  if (role === leakingRole) plantLeak();
  createServer((socket) => void measure().then((found) => socket.end(JSON.stringify(found))))
    .listen(`${directory}/${role}-${process.pid}.sock`)
    .unref();
}

module.exports = { measure };
