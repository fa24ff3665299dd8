/** A node tells a slow client from one that has stopped, in both directions (R14). */

import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';

import type { Caller } from '../../../src/core/base/identity.ts';
import {
  CLIENT_READ_TIMEOUT_MS,
  MAX_RECEIVING_BYTES,
  MAX_TRANSFER_MS,
} from '../../../src/core/base/limits.ts';
import { AcceptedClient } from '../../../src/core/transport/accepted-client.ts';
import { FrameSocket } from '../../../src/core/transport/frame-socket.ts';
import { ReceiveBudget } from '../../../src/core/transport/receive-budget.ts';
import { UnreadAnswers } from '../../../src/core/transport/unread-answers.ts';
import { RECEIPT } from '../../../src/core/store/wire/client-receipt.ts';
import {
  encodeClientRequest,
  encodeServerReply,
  PROTOCOL_VERSIONS,
} from '../../../src/core/store/wire/index.ts';
import { join } from '../store/wire/frames.ts';
import { ManualScheduler } from '../../support/manual-scheduler.ts';

/** A connection whose kernel accepts output at the given rate. Like Node, it reports only whole writes. */
function connect(bytesPerSecond = Infinity, receiving = new ReceiveBudget()) {
  const time = new ManualScheduler();
  const written: Uint8Array[] = [];
  const stream = new Duplex({
    read: () => undefined,
    writev(chunks, done) {
      const bytes = join(chunks.map(({ chunk }) => chunk as Uint8Array));
      time.after((1_000 * bytes.length) / bytesPerSecond, () => {
        written.push(bytes);
        done();
      });
    },
  });
  const socket = new FrameSocket(stream as Socket, {
    scheduler: time,
    maxBodyBytes: 0,
    maxSendBufferBytes: 0,
  });
  const client = new AcceptedClient(
    1,
    { version: PROTOCOL_VERSIONS.highest, caller: {} as Caller, address: 'test' },
    socket,
    { clock: time, scheduler: time, unread: new UnreadAnswers([]), receiving },
  );
  socket.setHandlers({
    onFrame: (kind, body) => client.receive(kind, body),
    onPartFrame: (frameBytes) => client.requestBegan(frameBytes),
    onFlush: () => client.sealReplies(),
    onDrain: () => client.drained(),
    onClose: () => client.ended(),
  });
  const pass = async (durationMs: number, stepMs = 100): Promise<void> => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += stepMs) {
      await setImmediate();
      time.runDeferred();
      time.advance(stepMs);
    }
  };
  const upload = async (frame: Uint8Array, pieceBytes: number, gapMs: number): Promise<void> => {
    for (let at = 0; at < frame.length && !client.isClosed; at += pieceBytes) {
      stream.push(frame.subarray(at, at + pieceBytes));
      await pass(gapMs, gapMs);
    }
  };
  return { client, time, written, pass, upload };
}

function requestOf(sizeBytes: number): Uint8Array {
  const body = { kind: 'redisRead', batch: new Uint8Array(sizeBytes) } as const;
  return encodeClientRequest({ id: 1, deadlineMs: 1_000, body });
}

function replyOf(id: number, sizeBytes: number) {
  const bytes = Uint8Array.from({ length: sizeBytes }, (_, at) => at % 251);
  return { id, body: { kind: 'redisPart', bytes, nextId: 0 } } as const;
}

describe('a request that arrives', () => {
  it('slowly gets five receipts a second', async () => {
    const { written, upload } = connect();
    await upload(requestOf(500_000), 25_000, 100);
    expect(join(written)).toEqual(
      join(Array.from({ length: 10 }, () => encodeServerReply(RECEIPT))),
    );
  });

  it('quickly gets no receipt', async () => {
    const { written, upload } = connect();
    for (let i = 0; i < 30; i++) await upload(requestOf(500_000), 65_536, 2);
    expect(written).toEqual([]);
  });

  it('slowly but is small gets no receipt, which an older `replicate` would take as its answer', async () => {
    const { written, upload } = connect();
    await upload(requestOf(1_000), 100, 300);
    expect(written).toEqual([]);
  });

  it('while others fill the memory gets receipts until its turn, and is then received', async () => {
    const receiving = new ReceiveBudget();
    const others = receiving.reserve(MAX_RECEIVING_BYTES, () => undefined);
    const { client, written, pass, upload } = connect(Infinity, receiving);
    const received: number[] = [];
    client.setHandlers({ onRequest: ({ id }) => received.push(id), onClose: () => undefined });
    await upload(requestOf(500_000), 250_000, 50);
    await pass(10_000);
    expect([received, client.isClosed]).toEqual([[], false]);
    expect(written.length).toBeGreaterThanOrEqual(45);

    receiving.release(others);
    await pass(500);
    expect(received).toEqual([1]);
    const receiptCount = written.length;
    await pass(10_000);
    expect(join(written)).toEqual(
      join(Array.from({ length: receiptCount }, () => encodeServerReply(RECEIPT))),
    );
  });

  it('in a trickle loses its connection, and with it the reserved memory', async () => {
    const { client, time, upload } = connect();
    await upload(requestOf(500_000), 100, 1_500);
    expect(client.isClosed).toBe(true);
    expect(time.nowMs()).toBeGreaterThan(MAX_TRANSFER_MS);
    expect(time.nowMs()).toBeLessThan(MAX_TRANSFER_MS + 5_000);
  });
});

describe('large responses', () => {
  const REPLIES = [replyOf(1, 6_000_000), replyOf(2, 300_000), replyOf(3, 700_000)];
  const EXPECTED = join(REPLIES.map((reply) => encodeServerReply(reply)));

  it('reach a client that needs several read timeouts for one of them', async () => {
    const { client, written, pass } = connect(250_000);
    for (const reply of REPLIES) {
      client.reply(reply);
      await pass(100);
    }
    await pass(32_000);
    expect([client.isClosed, client.unreadBytes]).toEqual([false, 0]);
    expect(join(written)).toEqual(EXPECTED);
  });

  it('do not keep a client that only trickles', async () => {
    const { client, pass } = connect(1_000);
    client.reply(REPLIES[0]!);
    await pass(CLIENT_READ_TIMEOUT_MS + 300);
    expect(client.isClosed).toBe(true);
  });

  it('are all written before the node closes the connection', async () => {
    const { client, written, pass } = connect();
    for (const reply of REPLIES) client.reply(reply);
    client.close();
    await pass(500);
    expect(join(written)).toEqual(EXPECTED);
  });
});
