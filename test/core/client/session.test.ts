/** A session in isolation: what it sends, and which outcome it reports (K1, C2, C4, K3, K5). */

import { describe, expect, it } from 'vitest';

import { Session } from '../../../src/core/client/exchanges/session.ts';
import type { CommandReply } from '../../../src/core/store/kv/operations/command.ts';
import type { Operation } from '../../../src/core/store/kv/operations/index.ts';

const nonce = new Uint8Array(16).fill(7);
const add = (key: string): Operation => ({ kind: 'increment', key, by: 1n });
const executed: CommandReply = { kind: 'executed', reply: { kind: 'deleted', count: 0 } };

function registered(): Session {
  const session = new Session(nonce);
  session.begin(add('a'));
  session.attemptSent();
  expect(session.answered({ kind: 'registered', sessionId: 12 })).toEqual({ kind: 'sendAgain' });
  return session;
}

describe('a new session', () => {
  it('registers first, and repeats the registration with the same nonce', () => {
    const session = new Session(nonce);
    session.begin(add('a'));
    expect(session.command()).toEqual({ kind: 'register', nonce });
    session.attemptSent();
    session.attemptLost();
    expect(session.command()).toEqual({ kind: 'register', nonce });
  });

  it('is not in doubt about a request that was never sent', () => {
    const session = new Session(nonce);
    session.begin(add('a'));
    session.attemptSent();
    expect(session.isInDoubt).toBe(false);
    session.attemptLost();
    expect(session.giveUp()).toBe('failed');
    expect(session.isUsable).toBe(true);
  });

  it('treats a response of the wrong kind as a protocol error', () => {
    const session = new Session(nonce);
    session.begin(add('a'));
    expect(session.answered(executed)).toEqual({ kind: 'broken' });
    expect(session.isUsable).toBe(false);
  });
});

describe('a registered session', () => {
  it('numbers its requests 1, 2, 3 and repeats a lost one unchanged', () => {
    const session = registered();
    const first = session.command();
    expect(first).toEqual({ kind: 'request', sessionId: 12, sequence: 1, operation: add('a') });
    session.attemptSent();
    session.attemptLost();
    expect(session.command()).toEqual(first);
    session.attemptSent();
    expect(session.answered(executed)).toMatchObject({ kind: 'done' });
    session.begin(add('b'));
    expect(session.command()).toMatchObject({ sequence: 2, operation: add('b') });
  });

  it('reuses a sequence number only if its request cannot have been proposed', () => {
    const session = registered();
    session.attemptSent();
    session.attemptRefused();
    expect(session.isInDoubt).toBe(false);
    expect(session.giveUp()).toBe('failed');
    session.begin(add('b'));
    expect(session.command()).toMatchObject({ sequence: 1, operation: add('b') });
  });

  it('is in doubt while a response is pending, and sends nothing more if it gives up then', () => {
    const session = registered();
    session.attemptSent();
    expect(session.isInDoubt).toBe(true);
    expect(session.giveUp()).toBe('unknown');
    expect(session.isUsable).toBe(false);
    expect(() => session.begin(add('b'))).toThrow();
  });

  it('stays in doubt when a retry is rejected', () => {
    const session = registered();
    session.attemptSent();
    session.attemptLost();
    session.attemptSent();
    session.attemptRefused();
    expect(session.isInDoubt).toBe(true);
    expect(session.giveUp()).toBe('unknown');
  });

  it.each(['sessionExpired', 'gap'] as const)(
    'after %s, a request sent only once may move to another session, and a resent one is unknown',
    (kind) => {
      const fresh = registered();
      fresh.attemptSent();
      expect(fresh.answered({ kind })).toEqual({ kind: 'restart' });
      expect(fresh.isUsable).toBe(false);

      const doubtful = registered();
      doubtful.attemptSent();
      doubtful.attemptLost();
      doubtful.attemptSent();
      expect(doubtful.answered({ kind })).toMatchObject({ kind: 'unknown' });
      expect(doubtful.isUsable).toBe(false);
    },
  );

  it('reports an unknown outcome for a stale response', () => {
    const session = registered();
    session.attemptSent();
    expect(session.answered({ kind: 'stale' })).toMatchObject({ kind: 'unknown' });
  });

  it('takes one request at a time', () => {
    const session = registered();
    expect(() => session.begin(add('b'))).toThrow(/one request/);
  });
});
