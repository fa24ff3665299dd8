/**
 * Messages to peers: an older peer gets no message that it cannot decode, and relayed traffic never
 * closes the link that carries the protocol.
 */

import { describe, expect, it } from 'vitest';

import type { Message } from '../../../src/core/logic/omnipaxos/model/messages.js';
import { SNAPSHOT_CHUNK_BYTES } from '../../../src/core/base/limits.js';
import {
  canRelayTo,
  canSendChunkTo,
  sendRelay,
  sendToPeers,
} from '../../../src/core/runtime/server/peer-messages.js';
import { encodeRelay, type RelayMessage } from '../../../src/core/logic/wire/index.js';

const ballot = { configurationId: 1, n: 4, priority: 0, pid: 1 };

const handOver = { kind: 'handOver', ballot, acceptedIdx: 7 } as const;

function sentTo(
  versions: Readonly<Record<number, number>>,
  body: Message<Uint8Array>['body'],
): readonly number[] {
  const sent: number[] = [];
  const messages = Object.keys(versions).map((to): Message<Uint8Array> => {
    return { configurationId: 1, from: 1, to: Number(to), body };
  });
  const links = {
    send: () => false,
    queue: (to: number) => sent.push(to) > 0,
    flush: () => undefined,
    rejectFrame: () => undefined,
    speaks: (pid: number, version: number) => (versions[pid] ?? 0) >= version,
    waitingBytes: () => 0,
  };
  sendToPeers(links, messages);
  return sent;
}

describe('the messages between peers', () => {
  it('E8: hands over only to a peer of version 3, because an older one would close the link (N5)', () => {
    expect(sentTo({ 2: 2, 3: 3, 4: 0 }, handOver)).toEqual([3]);
  });

  it('P9: offers a snapshot only to a peer of version 6, because an older one would close the link', () => {
    const snapshot = { snapshotIdx: 7, layout: 1, digest: 5, chunkCount: 3, sizeBytes: 900 };
    const decided = { decidedIdx: 9, decidedRound: ballot };
    const offer = { kind: 'snapshotOffer', snapshot, isAnswer: true, ...decided } as const;
    expect(sentTo({ 2: 5, 3: 6, 4: 0 }, offer)).toEqual([3]);
  });
});

const MiB = 1024 * 1024;

function linksWith({ waitingBytes = 0, version = 4 }) {
  const frames: Uint8Array[] = [];
  return {
    frames,
    send: (_to: number, frame: Uint8Array) => frames.push(frame) > 0,
    queue: () => false,
    flush: () => undefined,
    rejectFrame: () => undefined,
    speaks: (_pid: number, needed: number) => version >= needed,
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

  it('is not sent to a peer that cannot decode it, or whose link is congested (N5, R3)', () => {
    expect(canRelayTo(linksWith({}), 2)).toBe(true);
    expect(canRelayTo(linksWith({ version: 3 }), 2)).toBe(false);
    expect(canRelayTo(linksWith({ waitingBytes: 6 * MiB + 1 }), 2)).toBe(false);
  });
});

it.each([{ kind: 'clockQuery' }, { kind: 'clockReport', reading: undefined }] as const)(
  'a $kind names the query only for a peer of version 15 (V17)',
  (unnamed) => {
    const named = { ...unnamed, queryId: 7 };
    const [older, newer] = [linksWith({ version: 14 }), linksWith({ version: 15 })];
    for (const links of [older, newer]) sendRelay(links, 2, named);
    expect(older.frames).toEqual([encodeRelay(unnamed)]);
    expect(newer.frames).toEqual([encodeRelay(named)]);
  },
);

describe('snapshot chunks', () => {
  const request = { kind: 'chunkRequest', snapshotIdx: 9, digest: 7, number: 0 } as const;

  it('N5: are requested only from a peer that supports the request', () => {
    const [older, newer] = [linksWith({ version: 5 }), linksWith({ version: 6 })];
    sendRelay(older, 2, request);
    sendRelay(newer, 2, request);
    expect([older.frames.length, newer.frames.length]).toEqual([0, 1]);
  });

  it('X9: wait while one is still queued on the link, so that heartbeats are not delayed', () => {
    expect(canSendChunkTo(linksWith({ waitingBytes: SNAPSHOT_CHUNK_BYTES - 1 }), 2)).toBe(true);
    expect(canSendChunkTo(linksWith({ waitingBytes: SNAPSHOT_CHUNK_BYTES }), 2)).toBe(false);
  });
});
