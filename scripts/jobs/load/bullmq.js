/** A BullMQ producer and worker, which also keep sessions. run.sh describes the output. */

import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { connect, CONNECTIONS, requireLibrary } from './connections.js';

const { Queue, Worker } = requireLibrary('bullmq');
const { LOAD, WAY, QUEUE, COUNT_FILE, PAUSE_MS, LOCK_MS = 30_000 } = process.env;
const DAY_MS = 86_400_000;

const print = (text) => void process.stdout.write(`${LOAD} ${text}\n`);
const report = (error) => print(`error ${error.message}`);
const prefix = `{${QUEUE}}`;
const redis = connect(WAY).on('error', report);
const queue = new Queue(QUEUE, { connection: redis, prefix }).on('error', report);
new Worker(QUEUE, async ({ data }) => print(`ran ${data.id}`), {
  connection: CONNECTIONS[WAY](),
  prefix,
  concurrency: 4,
  lockDuration: Number(LOCK_MS),
  // By default, BullMQ gives up a job that two failures in a row have interrupted.
  maxStalledCount: 100,
}).on('error', report);

const sessions = new Set();
const keyOf = (id) => `${prefix}:session:${id}`;
// A program that starts again must not reuse an id.
let nextId = Date.now();
let released = '';

async function write(verb, send) {
  const id = nextId++;
  try {
    await send(id);
    print(`${verb} ${id}`);
  } catch (error) {
    print(`failed ${id} ${error.message}`);
  }
}

/** A job has no jobId, with which BullMQ would hide a command that was sent twice. */
const addJob = (id, delay) => queue.add('job', { id }, { delay, removeOnComplete: true });

async function storeSession(id) {
  await redis.set(keyOf(id), id, 'PX', DAY_MS);
  sessions.add(id);
}

async function checkSession(id) {
  const [value, ttlMs] = await Promise.all([redis.get(keyOf(id)), redis.pttl(keyOf(id))]);
  if (value === String(id) && ttlMs > 0) return;
  print(`missing ${id}`);
  sessions.delete(id);
}

async function releaseIfAsked() {
  const asked = existsSync(COUNT_FILE) ? readFileSync(COUNT_FILE, 'utf8').trim() : '';
  if (asked === '' || asked === released) return;
  await Promise.all(Array.from(sessions, checkSession));
  await queue.promoteJobs();
  released = asked;
  print(`released ${asked}`);
}

for (;;) {
  await releaseIfAsked().catch(report);
  await write('stored', storeSession);
  await write('held', (id) => addJob(id, DAY_MS));
  await write('added', (id) => addJob(id, 0));
  await sleep(Number(PAUSE_MS));
}
