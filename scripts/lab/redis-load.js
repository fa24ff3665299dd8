/** A load on one connection to a Redis gateway. It never reconnects, and every reply must be exact. */

import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

/** Opens a connection for commands whose words and replies contain no spaces or line breaks. */
export function connectToGateway(path) {
  const socket = connect(path);
  const reader = createInterface({ input: socket, crlfDelay: Infinity });
  // An error also closes the socket, and `line` reports that.
  reader.on('error', () => undefined);
  socket.on('close', () => reader.close());
  const lines = reader[Symbol.asyncIterator]();
  const line = async () => {
    const { done, value } = await lines.next();
    if (done) throw new Error('the gateway closed the connection');
    return value;
  };
  /** Returns the reply as one line: a string without its length, and other types with their prefix. */
  const reply = async () => {
    const first = await line();
    if (/^\$\d/.test(first)) return await line();
    if (!/^\*\d/.test(first)) return first;
    const items = [];
    while (items.length < Number(first.slice(1))) items.push(await reply());
    return `[${items.join(' ')}]`;
  };
  return {
    /** `expected` is the whole reply, or a pattern for it. */
    expect: async (command, expected) => {
      socket.write(`${command}\r\n`);
      const actual = await reply();
      if (typeof expected === 'string' ? actual === expected : expected.test(actual)) return;
      throw new Error(`the gateway answered ${command} with ${actual} instead of ${expected}`);
    },
    close: () => socket.destroy(),
  };
}

/** Returns the function that stops the load, and that resolves to the number of its rounds. */
export function startRedisLoad(gateway, pauseMs) {
  let isStopping = false;
  const work = async () => {
    let round = 0;
    do {
      round += 1;
      await gateway.expect('INCR redis-counter', `:${round}`);
      await gateway.expect(`SET redis-value v${round} EX 3600`, '+OK');
      await gateway.expect('MULTI', '+OK');
      await gateway.expect('GET redis-value', '+QUEUED');
      await gateway.expect('DECR redis-negative', '+QUEUED');
      await gateway.expect('EXEC', `[v${round} :-${round}]`);
      await sleep(pauseMs);
    } while (!isStopping);
    return round;
  };
  const working = work();
  // The caller gets a failure when it stops the load.
  working.catch(() => undefined);
  return async () => {
    isStopping = true;
    return await working;
  };
}
