/**
 * R5 and N5 at the limits: the largest size is accepted and one more is rejected, in both encoding
 * and decoding.
 */

import { describe, expect, it } from 'vitest';

import {
  type ClientCommand,
  type Command,
} from '../../../../src/core/store/kv/operations/command.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import {
  MAX_CLIENT_FRAME_BYTES,
  MAX_KEY_BYTES,
  MAX_KEYS_PER_DELETE,
  MAX_VALUE_BYTES,
} from '../../../../src/core/base/limits.ts';
import {
  decodeClientRequest,
  decodeClientRequests,
  decodeCommand,
  decodeServerReply,
  encodeClientRequest,
  encodeCommand,
  encodeServerReply,
} from '../../../../src/core/store/wire/index.ts';
import {
  decodePeerMessage,
  encodePeerMessage,
  peekPeerSender,
} from '../../../../src/core/log/wire/peer-codec.ts';
import { FrameReader } from '../../../../src/core/log/wire/frame-reader.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { writeRequest } from '../../../../src/core/store/wire/client-request-codec.ts';
import { bodyOf, join, readAll, valueOf } from './frames.ts';

const request = (operation: Operation): ClientCommand => ({
  kind: 'request',
  sessionId: 1,
  sequence: 1,
  operation,
});
const put = (key: string, value: Value): Command =>
  request({ kind: 'put', key, value, condition: undefined });
const u64: Value = { kind: 'u64', value: 1n };
const ofBytes = (sizeBytes: number): Value => ({ kind: 'bytes', value: new Uint8Array(sizeBytes) });
const ofText = (text: string): Value => ({ kind: 'text', value: text });

describe('keys and values', () => {
  const taken: readonly [string, Command][] = [
    ['a key of 1,024 bytes', put('k'.repeat(MAX_KEY_BYTES), u64)],
    ['a key of 1,024 bytes in 512 characters', put('é'.repeat(MAX_KEY_BYTES / 2), u64)],
    ['bytes of 1 MiB', put('k', ofBytes(MAX_VALUE_BYTES))],
    ['a text of 1 MiB', put('k', ofText('t'.repeat(MAX_VALUE_BYTES)))],
    ['an empty text', put('k', ofText(''))],
    ['2^64 - 1', put('k', { kind: 'u64', value: 2n ** 64n - 1n })],
  ];
  it.each(taken)('R5: accepts %s', (_, command) => {
    const encoded = encodeCommand(command);
    const again = encodeCommand(valueOf(decodeCommand(encoded)));
    // Buffers, because comparing megabytes element by element takes seconds.
    expect(Buffer.compare(again, encoded)).toBe(0);
  });

  const refused: readonly [string, Command, string][] = [
    ['an empty key', put('', u64), 'OMNIKV_INVALID_KEY'],
    ['a key of 1,025 bytes', put('k'.repeat(MAX_KEY_BYTES + 1), u64), 'OMNIKV_INVALID_KEY'],
    ['513 two-byte characters', put('é'.repeat(513), u64), 'OMNIKV_INVALID_KEY'],
    ['a key of 1 MiB', put('k'.repeat(1 << 20), u64), 'OMNIKV_INVALID_KEY'],
    ['a key with half a character', put('\ud800', u64), 'OMNIKV_INVALID_KEY'],
    ['1 MiB and one byte', put('k', ofBytes(MAX_VALUE_BYTES + 1)), 'OMNIKV_VALUE_TOO_LARGE'],
    ['a text too long', put('k', ofText('é'.repeat(MAX_VALUE_BYTES))), 'OMNIKV_VALUE_TOO_LARGE'],
    ['a text with half a character', put('k', ofText('a\udc00')), 'OMNIKV_INVALID_VALUE'],
    ['2^64', put('k', { kind: 'u64', value: 2n ** 64n }), 'OMNIKV_INVALID_VALUE'],
    ['-1', put('k', { kind: 'u64', value: -1n }), 'OMNIKV_INVALID_VALUE'],
    ['-1 to add', request({ kind: 'increment', key: 'k', by: -1n }), 'OMNIKV_INVALID_VALUE'],
    ['no key to delete', request({ kind: 'delete', keys: [] }), 'OMNIKV_USAGE'],
    [
      'too many keys to delete',
      request({ kind: 'delete', keys: new Array<string>(MAX_KEYS_PER_DELETE + 1).fill('k') }),
      'OMNIKV_USAGE',
    ],
  ];
  it.each(refused)('R5: refuses to encode %s', (_, command, code) => {
    expect(() => encodeCommand(command)).toThrow(expect.objectContaining({ code }) as Error);
  });

  it('R5: refuses to decode a key or a value beyond the limit', () => {
    const longKey = join([
      Uint8Array.from([3, 1, 1, 1]),
      Uint8Array.from([0x81, 0x08]),
      new Uint8Array(1_025).fill(0x6b),
      Uint8Array.from([1, 0, 0, 0, 0, 0, 0, 0, 0, 0]),
    ]);
    const longValue = join([
      Uint8Array.from([3, 1, 1, 1, 1, 0x6b, 3, 0x81, 0x80, 0x40]),
      new Uint8Array((1 << 20) + 1),
      Uint8Array.from([0]),
    ]);
    for (const bytes of [longKey, longValue]) {
      const decoded = decodeCommand(bytes);
      expect(decoded.ok ? '' : decoded.error.reason).toMatch(/is above/);
    }
  });
});

describe('frames of clients', () => {
  it('N5: a request that would exceed the limit is rejected before it is sent', () => {
    const command = request({
      kind: 'compareAndSet',
      key: 'k',
      expected: ofBytes(MAX_VALUE_BYTES),
      replacement: ofBytes(MAX_VALUE_BYTES),
    });
    expect(() =>
      encodeClientRequest({ id: 1, deadlineMs: 1, body: { kind: 'execute', command } }),
    ).toThrow(expect.objectContaining({ code: 'OMNIKV_VALUE_TOO_LARGE' }) as Error);
  });

  it('R5: a scan bound may be one character longer than a key, and no more', () => {
    const scan = (prefix: string) =>
      encodeClientRequest({
        id: 1,
        deadlineMs: 10,
        body: {
          kind: 'scan',
          range: {
            prefix,
            from: undefined,
            to: undefined,
            limit: 1,
            isReverse: false,
            isKeysOnly: false,
          },
          consistency: 'linearizable',
        },
      });
    const longest = 'k'.repeat(MAX_KEY_BYTES);
    for (const prefix of ['', `${longest}abcd`, `${longest}😀`]) {
      expect(decodeClientRequest(bodyOf(scan(prefix)))).toMatchObject({ ok: true });
    }
    for (const prefix of [`${longest}abcde`, `${longest}😀a`, '\ud800']) {
      expect(() => scan(prefix)).toThrow('a prefix or bound');
    }
  });

  it('C3: a client may not configure the cluster', () => {
    const command = encodeCommand({ kind: 'configure', sessionLimit: 1, oneShotLimit: 1 });
    expect(decodeClientRequest(join([Uint8Array.from([1, 1, 1]), command])).ok).toBe(false);
  });

  it('passes on the bytes of a command in the form that the log stores', () => {
    const command = put('key', u64) as ClientCommand;
    const frame = encodeClientRequest({ id: 9, deadlineMs: 1, body: { kind: 'execute', command } });
    const received = valueOf(decodeClientRequest(bodyOf(frame)));
    expect(received.commandBytes).toEqual(encodeCommand(command));
    expect(received.commandBytes?.buffer).not.toBe(frame.buffer);
  });

  it('rounds a deadline up, and never below zero', () => {
    for (const [deadlineMs, sent] of [
      [0.2, 1],
      [-5, 0],
      [Infinity, Number.MAX_SAFE_INTEGER],
    ] as const) {
      const frame = encodeClientRequest({ id: 1, deadlineMs, body: { kind: 'ping' } });
      expect(valueOf(decodeClientRequest(bodyOf(frame))).deadlineMs).toBe(sent);
    }
  });

  it('N5: a scan response that would exceed the limit ends early and sets hasMore', () => {
    const items = Array.from({ length: 5 }, (_, i) => ({
      key: `k${i}`,
      value: ofBytes(700_000),
      version: i,
    }));
    const frame = encodeServerReply({
      id: 1,
      body: { kind: 'items', items, appliedIdx: 7, hasMore: false },
    });
    expect(bodyOf(frame).length).toBeLessThanOrEqual(MAX_CLIENT_FRAME_BYTES);
    const { body } = valueOf(decodeServerReply(bodyOf(frame)));
    if (body.kind !== 'items') throw new Error('items were expected');
    expect(body.items.map((item) => item.key)).toEqual(['k0', 'k1']);
    expect(body.hasMore).toBe(true);
  });

  it('shortens a human-readable message instead of failing', () => {
    const message = '😀'.repeat(5_000);
    const frame = encodeServerReply({ id: 1, body: { kind: 'unknown', message } });
    const { body } = valueOf(decodeServerReply(bodyOf(frame)));
    expect(body.kind === 'unknown' && message.startsWith(body.message.slice(0, 600))).toBe(true);
  });
});

describe('messages between nodes', () => {
  const acceptDecide = (entries: readonly Uint8Array[]): Uint8Array =>
    encodePeerMessage({
      configurationId: 1,
      from: 7,
      to: 2,
      body: {
        kind: 'acceptDecide',
        ballot: { configurationId: 1, n: 3, priority: 0, pid: 7 },
        decidedIdx: 4,
        firstIdx: 4,
        entries,
      },
    });

  it('reveal their sender without decoding the rest', () => {
    const body = bodyOf(acceptDecide([new Uint8Array(1_000)]));
    expect(peekPeerSender(body)).toBe(7);
    expect(peekPeerSender(body.subarray(0, 1))).toBe(7);
    expect(peekPeerSender(new Uint8Array(0))).toBeUndefined();
    expect(peekPeerSender(new Uint8Array(12).fill(0xff))).toBeUndefined();
  });

  it('D4: an unknown entry kind is an error', () => {
    const body = bodyOf(acceptDecide([new Uint8Array(0)])).slice();
    body[body.length - 2] = 1;
    expect(decodePeerMessage(body)).toMatchObject({
      ok: false,
      error: { reason: 'entry kind 1 is not known' },
    });
  });

  it("decoded entries retain at most twice their message's size, not the whole chunk it arrived in", () => {
    const small = acceptDecide([new Uint8Array(50).fill(1)]);
    const chunk = join([small, acceptDecide([new Uint8Array(60_000)])]);
    const [first, second] = readAll(new FrameReader(1 << 20), [chunk]);
    for (const result of [first, second]) {
      if (result?.kind !== 'frame') throw new Error('a frame was expected');
      const { body } = valueOf(decodePeerMessage(result.body));
      const entry = body.kind === 'acceptDecide' ? body.entries[0] : undefined;
      expect(entry?.buffer.byteLength).toBeLessThanOrEqual(2 * result.body.length);
    }
  });
});

it.each([10, 1_000, 20_000])(
  'a command with a value of %i bytes does not retain the large buffer that it arrived in',
  (sizeBytes) => {
    const value: Value = { kind: 'bytes', value: new Uint8Array(sizeBytes).fill(1) };
    const command = request({ kind: 'put', key: 'a', value, condition: undefined });
    const body = { kind: 'execute', command } as const;
    const frame = encodeClientRequest({ id: 1, deadlineMs: 1, body });
    for (const paddingBytes of [0, 1 << 20]) {
      const chunk = join([frame, new Uint8Array(paddingBytes)]);
      const kept: (Uint8Array | undefined)[] = [];
      decodeClientRequests(bodyOf(chunk.subarray(0, frame.length)), ({ commandBytes }) => {
        kept.push(commandBytes);
      });
      expect(kept).toEqual([encodeCommand(command)]);
      expect(kept[0]!.buffer.byteLength).toBeLessThanOrEqual(128 * 1024);
    }
  },
);

it('a native command above its limit is rejected, although a Redis batch may be larger', () => {
  const value: Value = { kind: 'bytes', value: new Uint8Array(MAX_VALUE_BYTES) };
  const operation: Operation = {
    kind: 'compareAndSet',
    key: 'a',
    expected: value,
    replacement: value,
  };
  const command = { kind: 'request', sessionId: 1, sequence: 1, operation } as const;
  const writer = new ByteWriter(new Uint8Array(16));
  writeRequest(writer, { id: 1, deadlineMs: 1, body: { kind: 'execute', command } }, Infinity);
  expect(JSON.stringify(decodeClientRequest(writer.finish()))).toContain('too large');
});
