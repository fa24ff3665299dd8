import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';

import { NETWORK_HANDSHAKE_TIMEOUT_MS } from '../../../../src/core/base/limits.ts';
import { HandshakeQueue } from '../../../../src/features/hosts/port/handshake-queue.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

function manualQueue(limit = 256) {
  const time = new ManualScheduler();
  const started: Socket[] = [];
  const queue = new HandshakeQueue({
    limit,
    scheduler: time,
    start: (raw) => started.push(raw),
    onDropped: () => undefined,
  });
  let remotePort = 0;
  const connect = (remoteAddress = '127.0.0.1', { isSilent = false } = {}): Socket => {
    const fields = { remoteAddress, remotePort: ++remotePort, bytesRead: 1 };
    const raw = Object.assign(new PassThrough(), fields) as unknown as Socket;
    queue.add(raw);
    if (!isSilent) raw.emit('data', Buffer.of(0x16));
    return raw;
  };
  /** Runs turns of the event loop, and returns how many handshakes had started after each. */
  const turns = (count: number): number[] =>
    Array.from({ length: count }, () => {
      time.runDeferred();
      return started.length;
    });
  return { time, queue, started, connect, turns };
}

describe('the handshake queue', () => {
  it('starts one handshake per turn and four at once, however many clients connect', () => {
    const { queue, started, connect, turns } = manualQueue();
    for (let count = 0; count < 200; count++) connect();
    expect(turns(6)).toEqual([1, 2, 3, 4, 4, 4]);
    queue.release(started[0]!, { isNode: false });
    expect(turns(2)).toEqual([5, 5]);
  });

  it('lets neither silent nor slow connections hold up the others', () => {
    const { time, connect, turns } = manualQueue();
    for (let count = 0; count < 10; count++) connect('127.0.0.1', { isSilent: true });
    for (let count = 0; count < 5; count++) connect();
    expect(turns(5).at(-1)).toBe(4);
    time.advance(25);
    expect(turns(1)).toEqual([5]);
  });

  it("serves a known node's address first, even if the queue is full", () => {
    const { queue, started, connect, turns } = manualQueue(3);
    queue.release(connect('127.0.0.2'), { isNode: true });
    const clients = [connect(), connect(), connect(), connect()];
    const node = connect('127.0.0.2');
    turns(1);
    expect(started[0]).toBe(node);
    expect(clients.map(({ destroyed }) => destroyed)).toEqual([true, false, false, true]);
  });

  it('closes a connection that does not authenticate in time', () => {
    const { time, queue, connect } = manualQueue();
    const sockets = [connect(), connect(), connect('127.0.0.1', { isSilent: true })];
    queue.release(sockets[0]!, { isNode: false });
    time.advance(NETWORK_HANDSHAKE_TIMEOUT_MS);
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, true]);
  });
});
