/**
 * A write with an idempotency key instead of a session: what it sends, and which outcome it reports
 * (K6, K7, C4).
 */

import { describe, expect, it } from 'vitest';

import { OneShotExchange } from '../../../src/core/client/exchanges/one-shot-exchange.ts';
import type { RequestId } from '../../../src/core/client/exchanges/request-id.ts';
import type { CommandReply } from '../../../src/core/store/kv/operations/command.ts';
import type { Operation } from '../../../src/core/store/kv/operations/index.ts';

const operation: Operation = { kind: 'increment', key: 'a', by: 1n };
const executed: CommandReply = { kind: 'executed', reply: { kind: 'deleted', count: 0 } };
const expired: CommandReply = { kind: 'requestExpired' };
const nonceOf = (number: number): Uint8Array => new Uint8Array(16).fill(number);

const commandOf = (nonce: Uint8Array, floorIdx: number) => ({
  kind: 'execute',
  command: { kind: 'oneShot', nonce, floorIdx, operation },
});

/** The nonces are 1, 2 and so on. `ends` records the outcome of the call. */
function begin(repeated?: RequestId) {
  const ends: unknown[] = [];
  let nonceCount = 0;
  const oneShot = new OneShotExchange(operation, repeated, () => nonceOf(++nonceCount), {
    resolve: (reply) => ends.push(reply),
    reject: ({ code }) => ends.push(code),
  });
  const answered = (reply: CommandReply) => oneShot.answered({ kind: 'executed', reply });
  return { oneShot, answered, ends };
}

describe('a new request with an idempotency key', () => {
  it('keeps the floor of its first attempt', () => {
    const { oneShot } = begin();
    expect(oneShot.requestId).toBeUndefined();
    const first = oneShot.body(12);
    expect(first).toEqual(commandOf(nonceOf(1), 12));
    oneShot.attemptSent();
    oneShot.attemptLost();
    expect(oneShot.body(99)).toEqual(first);
    expect(oneShot.requestId).toBe(`${'01'.repeat(16)}@12`);
  });

  it('fetches a newer floor for a renewal within the prefix of its credential', () => {
    const settle = { resolve: () => undefined, reject: () => undefined };
    const renew: Operation = { kind: 'renew', tickets: [7] };
    const oneShot = new OneShotExchange(renew, undefined, () => nonceOf(1), settle, 'app/lock');
    oneShot.body(0);
    oneShot.attemptSent();
    expect(oneShot.answered({ kind: 'executed', reply: expired })).toBe('sendAgain');
    expect(oneShot.body(0)).toMatchObject({ kind: 'scan', range: { prefix: 'app/lock' } });
  });

  it('is in doubt from when it is sent until it is rejected or answered', () => {
    const { oneShot, answered, ends } = begin();
    oneShot.body(0);
    expect(oneShot.isInDoubt).toBe(false);
    oneShot.attemptSent();
    expect(oneShot.isInDoubt).toBe(true);
    oneShot.attemptRefused();
    expect(oneShot.isInDoubt).toBe(false);
    oneShot.attemptSent();
    expect(answered(executed)).toBe('settled');
    expect(ends).toEqual([executed.reply]);
    expect(oneShot.isInDoubt).toBe(false);
  });

  it('stays in doubt after a lost attempt, whatever the response to a later one', () => {
    const { oneShot, answered, ends } = begin();
    oneShot.attemptSent();
    oneShot.attemptLost();
    oneShot.attemptSent();
    oneShot.attemptRefused();
    expect(oneShot.isInDoubt).toBe(true);
    oneShot.attemptSent();
    expect(answered(expired)).toBe('settled');
    expect(ends).toEqual(['OMNIKV_REQUEST_EXPIRED']);
  });

  it('fetches a newer floor with a read and is resent, if it expired without being executed', () => {
    const { oneShot, answered, ends } = begin();
    oneShot.body(1);
    oneShot.attemptSent();
    oneShot.attemptRefused();
    oneShot.attemptSent();
    expect(answered(expired)).toBe('sendAgain');
    expect(oneShot.body(1)).toEqual({ kind: 'get', key: 'a', consistency: 'linearizable' });
    oneShot.attemptSent();
    expect(oneShot.isInDoubt).toBe(false);
    expect(oneShot.answered({ kind: 'value', found: undefined, appliedIdx: 8 })).toBe('sendAgain');
    expect(oneShot.body(8)).toEqual(commandOf(nonceOf(2), 8));
    expect(ends).toEqual([]);
  });

  it('fetches a newer floor for a delete with a scan, which a Redis collection cannot fail', () => {
    const ignore = { resolve: () => undefined, reject: () => undefined };
    const oneShot = new OneShotExchange(
      { kind: 'delete', keys: ['a'] },
      undefined,
      () => nonceOf(1),
      ignore,
    );
    oneShot.body(1);
    oneShot.answered({ kind: 'executed', reply: expired });
    expect(oneShot.body(1)).toMatchObject({ kind: 'scan', range: { prefix: 'a', limit: 1 } });
    expect(oneShot.answered({ kind: 'items', items: [], hasMore: false, appliedIdx: 8 })).toBe(
      'sendAgain',
    );
  });

  it('is not in doubt if the lost attempt was never sent', () => {
    const { oneShot } = begin();
    oneShot.attemptLost();
    expect(oneShot.isInDoubt).toBe(false);
  });

  it('treats a response of the wrong kind as a protocol error', () => {
    const { oneShot, answered } = begin();
    oneShot.attemptSent();
    expect(answered({ kind: 'registered', sessionId: 3 })).toBe('broken');
  });
});

describe('a repeated request with an idempotency key', () => {
  it('is in doubt from the start, and sends the very same command', () => {
    const { oneShot } = begin({ nonce: nonceOf(7), floorIdx: 12 });
    expect(oneShot.isInDoubt).toBe(true);
    expect(oneShot.body(99)).toEqual(commandOf(nonceOf(7), 12));
  });
});
