/**
 * Fills and empties a store with values of changing sizes, and prints a line of JSON for each step. It
 * has no dependencies, so that it also runs in the test's virtual machine.
 *
 * Usage: node memory-load.mjs SOCKET STEP...
 */

import { connect } from 'node:net';
import { createInterface } from 'node:readline';

const [path, ...steps] = process.argv.slice(2);
const socket = connect(path);
const lines = createInterface({ input: socket, crlfDelay: Infinity })[Symbol.asyncIterator]();
const BATCH_BYTES = 2_000_000;
const BATCH_COUNT = 4_000;
/** The keys of the last `fill`. */
let last = { prefix: 0, count: 0 };
const keyOf = (at) => `${last.prefix}:${at}`;
const bulk = (word) => `$${word.length}\r\n${word}\r\n`;

/** Returns how many commands succeeded. Only a lack of memory may stop one. */
async function send(commands) {
  const encoded = commands.map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`);
  socket.write(encoded.join(''), 'latin1');
  let accepted = 0;
  for (let left = commands.length; left > 0; left--) {
    const { value: reply = '-the connection was closed' } = await lines.next();
    if (/^\$\d/.test(reply)) await lines.next();
    if (!reply.startsWith('-')) accepted += 1;
    else if (!reply.includes('memory')) throw new Error(reply);
  }
  return accepted;
}

/** Sends `count` commands, or stops once a whole batch is rejected. */
async function repeat(count, sizeBytes, commandOf) {
  const perBatch = Math.min(BATCH_COUNT, Math.ceil(BATCH_BYTES / sizeBytes));
  let [sent, accepted] = [0, 0];
  while (sent < count) {
    const [first, length] = [sent, Math.min(perBatch, count - sent)];
    const more = await send(Array.from({ length }, (_, at) => commandOf(first + at)));
    [sent, accepted] = [sent + length, accepted + more];
    if (more === 0) break;
  }
  return { sent, accepted };
}

async function fill(value, count = Infinity, commandOf = (key) => ['SET', key, value]) {
  last = { prefix: last.prefix + 1, value };
  const result = await repeat(count, value.length, (at) => commandOf(keyOf(at)));
  last.count = result.sent;
  return result;
}

/** A step is a name and its numbers, joined with colons. */
const STEPS = {
  select: (db) => repeat(1, 1, () => ['SELECT', String(db)]),
  text: (size, count) => fill('x'.repeat(size), count),
  binary: (size, count) => fill('\xff'.repeat(size), count),
  /** Fills with little traffic, because the node creates the bytes itself. */
  zeros: (size, count) =>
    fill('x'.repeat(size), count, (key) => ['SETRANGE', key, `${size - 1}`, 'x']),
  overwrite: () => repeat(last.count, last.value.length, (at) => ['SET', keyOf(at), last.value]),
  get: () => repeat(last.count, last.value.length, (at) => ['GET', keyOf(at)]),
  expire: () => repeat(last.count, 1, (at) => ['EXPIRE', keyOf(at), '86400']),
  delete: (stride = 1) =>
    repeat(Math.ceil(last.count / stride), 1, (at) => ['DEL', keyOf(at * stride)]),
  flush: () => repeat(1, 1, () => ['FLUSHALL']),
  publish: (size, count) => repeat(count, size, () => ['PUBLISH', 'news', 'x'.repeat(size)]),
};

for (const step of steps) {
  const [name, ...numbers] = step.split(':');
  const { accepted } = await STEPS[name](...numbers.map(Number));
  console.log(JSON.stringify({ step, accepted }));
}
socket.destroy();
