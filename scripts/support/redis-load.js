/** Loads on a Redis gateway. They never reconnect, and every reply must be exact. */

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
  const expectReply = async (subject, expected) => {
    const actual = await reply();
    if (typeof expected === 'string' ? actual === expected : expected.test(actual)) return;
    throw new Error(`the gateway answered ${subject} with ${actual} instead of ${expected}`);
  };
  return {
    /** `expected` is the whole reply, or a pattern for it. */
    expect: async (command, expected) => {
      socket.write(`${command}\r\n`);
      await expectReply(command, expected);
    },
    expectMessage: (channel, message) =>
      expectReply('a subscriber', `[message ${channel} ${message}]`),
    close: () => socket.destroy(),
  };
}

/**
 * Writes strings and counters on one connection. Like the next function, it returns the function that
 * stops the load, and that resolves to the number of its rounds.
 */
export function startRedisLoad(gateway, pauseMs) {
  return repeat(pauseMs, async (round) => {
    await gateway.expect('INCR redis-counter', `:${round}`);
    await gateway.expect(`SET redis-value v${round} EX 3600`, '+OK');
    await gateway.expect('MULTI', '+OK');
    await gateway.expect('GET redis-value', '+QUEUED');
    await gateway.expect('DECR redis-negative', '+QUEUED');
    await gateway.expect('EXEC', `[v${round} :-${round}]`);
  });
}

/**
 * Passes numbered jobs to a blocked worker, and numbered messages to a subscriber. A further client
 * stays blocked until the load stops. `open` returns a new connection.
 */
export async function startQueueLoad(open, pauseMs) {
  const [producer, worker, subscriber, sleeper] = Array.from({ length: 4 }, open);
  await subscriber.expect('SUBSCRIBE news', '[subscribe news :1]');
  const woken = sleeper.expect('BLPOP alarm 0', '[alarm now]');
  woken.catch(() => undefined);
  const produce = async (round) => {
    await producer.expect(`PUBLISH news ${round}`, /^:\d+$/);
    await producer.expect(`RPUSH jobs ${round}`, ':1');
  };
  const stop = repeat(pauseMs, (round) =>
    Promise.all([
      worker.expect('BLPOP jobs 0', `[jobs ${round}]`),
      subscriber.expectMessage('news', round),
      produce(round),
    ]),
  );
  return async () => {
    const rounds = await stop();
    await producer.expect('RPUSH alarm now', ':1');
    await woken;
    return rounds;
  };
}

/** The last round begins after the request to stop, so it sees everything that happened before. */
export function repeat(pauseMs, runRound) {
  let isStopping = false;
  const work = async () => {
    for (let round = 1; ; round++) {
      const isLast = isStopping;
      await runRound(round);
      if (isLast) return round;
      await sleep(pauseMs);
    }
  };
  const working = work();
  // The caller gets a failure when it stops the load.
  working.catch(() => undefined);
  return async () => {
    isStopping = true;
    return await working;
  };
}
