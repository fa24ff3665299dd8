/** Relayed traffic never closes the link that carries the protocol. */

import { describe, expect, it } from 'vitest';

import { SNAPSHOT_CHUNK_BYTES } from '../../../../src/core/base/limits.ts';
import {
  canRelayTo,
  canSendChunkTo,
  sendRelay,
} from '../../../../src/core/node/server/peer-messages.ts';
import { encodeRelay, type RelayMessage } from '../../../../src/core/store/wire/index.ts';

const MiB = 1024 * 1024;

function linksWith({ waitingBytes = 0, isUp = true }) {
  const frames: Uint8Array[] = [];
  return {
    frames,
    send: (_to: number, frame: Uint8Array) => frames.push(frame) > 0,
    queue: () => false,
    flush: () => undefined,
    rejectFrame: () => undefined,
    speaks: () => isUp,
    waitingBytes: () => waitingBytes,
  };
}

function answerOf(valueBytes: number): RelayMessage {
  const found = {
    value: { kind: 'bytes', value: new Uint8Array(valueBytes) },
    version: 3,
  } as const;
  return { kind: 'reply', reply: { id: 9, body: { kind: 'value', found, appliedIdx: 5 } } };
}

const ASK_AGAIN: RelayMessage = {
  kind: 'reply',
  reply: {
    id: 9,
    body: {
      kind: 'refused',
      code: 'OMNIKV_OVERLOADED',
      message: 'too many responses are queued for the relaying node',
      leader: 0,
    },
  },
};

describe('relayed traffic (X7)', () => {
  it.each([
    ['a long response is sent while little is queued', 6 * MiB, 10_000, answerOf(10_000)],
    ['a long response is rejected while much is queued (R3)', 6 * MiB + 1, 10_000, ASK_AGAIN],
    ['a short response is sent however much is queued', 20 * MiB, 10, answerOf(10)],
  ])('%s', (_promise, waitingBytes, valueBytes, expected) => {
    const links = linksWith({ waitingBytes });
    sendRelay(links, 2, answerOf(valueBytes));
    expect(links.frames).toEqual([encodeRelay(expected)]);
  });

  it('is not sent to a peer whose link is down or congested (R3)', () => {
    expect(canRelayTo(linksWith({}), 2)).toBe(true);
    expect(canRelayTo(linksWith({ isUp: false }), 2)).toBe(false);
    expect(canRelayTo(linksWith({ waitingBytes: 6 * MiB + 1 }), 2)).toBe(false);
  });
});

describe('snapshot chunks', () => {
  it('X9: wait while one is still queued on the link, so that heartbeats are not delayed', () => {
    expect(canSendChunkTo(linksWith({ waitingBytes: SNAPSHOT_CHUNK_BYTES - 1 }), 2)).toBe(true);
    expect(canSendChunkTo(linksWith({ waitingBytes: SNAPSHOT_CHUNK_BYTES }), 2)).toBe(false);
  });
});
