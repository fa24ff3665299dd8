/** R14: the leader keeps an upload whose next piece is slow, but not one whose gateway has gone. */

import { expect, it } from 'vitest';

import { uploadReference } from '../../../../src/features/redis/engine/batch/batch.ts';
import type { ServerReplyBody } from '../../../../src/core/store/wire/client-messages.ts';
import { Uploads } from '../../../../src/features/redis/replica/uploads.ts';
import type { Read } from '../../../../src/core/node/replica/requests/request.ts';

const EXPIRIES_PER_SECOND = 20;
const TOTAL_BYTES = 8;

function leader(memoryBytes = 10 * TOTAL_BYTES) {
  const uploads = new Uploads(() => memoryBytes, { prepareFor: () => undefined });
  const pass = (seconds: number): void => {
    for (let count = 0; count < seconds * EXPIRIES_PER_SECOND; count++) uploads.expire();
  };
  const gateway = (id: number) => {
    const replies: ServerReplyBody[] = [];
    const sink = {
      isClosed: false,
      reply: (_: number, body: ServerReplyBody) => replies.push(body),
    };
    /** Sends half of the batch, and returns whether the leader has accepted it. */
    const send = (half: 0 | 1): boolean => {
      const bytes = new Uint8Array(TOTAL_BYTES / 2);
      const piece = { id, totalBytes: TOTAL_BYTES, offset: half * bytes.length, bytes };
      uploads.submit({ sink, requestId: 1 } as unknown as Read, { kind: 'redisUpload', ...piece });
      return replies.at(-1)!.kind === 'pong';
    };
    const isWhole = (): boolean => uploads.resolve(uploadReference(id), undefined) !== undefined;
    return { sink, send, isWhole };
  };
  return { pass, gateway };
}

it('an upload goes on although a shared link needs a minute for each piece', () => {
  const { pass, gateway } = leader();
  const [slow, other] = [gateway(1), gateway(2)];
  slow.send(0);
  pass(60);
  expect([other.send(0), slow.send(1)]).toEqual([true, true]);
  pass(60);
  expect(slow.isWhole()).toBe(true);
});

it.each([
  { sender: 'has disconnected', isClosed: true, seconds: 10 },
  { sender: 'stays connected but silent', isClosed: false, seconds: 600 },
])('an upload whose gateway $sender is dropped after $seconds s', ({ isClosed, seconds }) => {
  const { pass, gateway } = leader();
  const [early, late] = [gateway(1), gateway(2)];
  for (const { send, sink } of [early, late]) {
    send(0);
    sink.isClosed = isClosed;
  }
  pass(seconds - 1);
  expect(early.send(1)).toBe(true);
  pass(2);
  expect(late.send(1)).toBe(false);
});

it('a frozen gateway keeps the memory from another upload for only ten seconds', () => {
  const { pass, gateway } = leader(TOTAL_BYTES);
  const [frozen, other] = [gateway(1), gateway(2)];
  frozen.send(0);
  pass(9);
  expect(other.send(0)).toBe(false);
  pass(2);
  expect([other.send(0), other.send(1), frozen.send(1)]).toEqual([true, true, false]);
});
