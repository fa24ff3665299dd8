/** The bytes that protocol 11 added keep their meaning. */

import { expect, it } from 'vitest';

import { ByteWriter } from '../../../src/core/base/codec/byte-writer.js';
import {
  allowHeldReply,
  BatchReader,
  encodeBatch,
  uploadIdOf,
  uploadReference,
  type Unit,
} from '../../../src/core/logic/redis-commands/batch/batch.js';
import { decodeEvents, writeEvent } from '../../../src/core/logic/redis-commands/batch/events.js';
import * as results from '../../../src/core/logic/redis-commands/batch/results.js';
import { busyNoticeIn, busyNoticeReply } from '../../../src/core/logic/wire/client-busy-notice.js';
import type { ClockMessage } from '../../../src/core/logic/wire/clock-codec.js';
import * as wire from '../../../src/core/logic/wire/index.js';
import { packEntries } from '../../../src/core/logic/wire/packed-entries.js';
import { readRoot } from '../../style/sources.js';
import { bodyOf, valueOf } from './frames.js';

/** A value, the bytes that this version encodes for it, and its decoder. */
interface Sample {
  readonly value: unknown;
  readonly bytes: Uint8Array;
  readonly decode: (bytes: Uint8Array) => unknown;
}

const WALL_MS = 1_800_000_000_000;
const READING = { ballot: { configurationId: 4, n: 7, priority: 2, pid: 3 }, logMs: 5_000 };
const UNIT: Unit = {
  commands: [['GET', 'key']],
  isTransaction: false,
  isRetry: false,
  protocol: 2,
  db: 3,
  user: 9,
  watches: [],
  isUnlisted: false,
  hadBodies: false,
  wantsScriptReads: false,
  wantsScriptCalls: false,
  takesHeldReply: false,
};

function request(body: wire.ClientRequestBody): Sample {
  const value = { id: 300, deadlineMs: 5_000, body, isRelayable: false };
  const decode = (frame: Uint8Array) => valueOf(wire.decodeClientRequest(bodyOf(frame)));
  return { value, bytes: wire.encodeClientRequest(value), decode };
}

function decodeReply(frame: Uint8Array): wire.ServerReply {
  return valueOf(wire.decodeServerReply(bodyOf(frame)));
}

function reply(body: wire.ServerReplyBody): Sample {
  const value = { id: 300, body };
  return { value, bytes: wire.encodeServerReply(value), decode: decodeReply };
}

function clock(value: ClockMessage): Sample {
  const decode = (frame: Uint8Array) =>
    valueOf(wire.decodeRelay(wire.FRAME_KIND.clock, bodyOf(frame)));
  return { value, bytes: wire.encodeRelay(value), decode };
}

function unit(flags: Partial<Unit>): Sample {
  const value = { ...UNIT, ...flags };
  const batch = encodeBatch([value]);
  const bytes = value.takesHeldReply ? allowHeldReply(batch) : batch;
  return { value, bytes, decode: (encoded) => new BatchReader(encoded).next() };
}

function written(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(64));
  write(writer);
  return writer.finish();
}

function event(value: Parameters<typeof writeEvent>[1]): Sample {
  const bytes = written((writer) => writeEvent(writer, value));
  return { value: [value], bytes, decode: (encoded) => valueOf(decodeEvents(encoded)) };
}

const SAMPLES: Readonly<Record<string, Sample>> = {
  redisMessages: request({ kind: 'redisMessages', index: 900, number: 2, offset: 70_000 }),
  redisUpload: request({
    kind: 'redisUpload',
    id: 5,
    totalBytes: 9_000_000,
    offset: 1_024,
    bytes: Uint8Array.of(1, 2, 3),
  }),
  extendedPoll: request({
    kind: 'redisEvents',
    since: 900,
    waitMs: 1_000,
    wantsKeys: true,
    wantsMessages: false,
    isExtended: true,
  }),
  decidedLogRequest: request({ kind: 'decidedLog', fromIdx: 900 }),
  fileStored: request({ kind: 'backupStored', backup: 'file' }),
  archiveStored: request({ kind: 'backupStored', backup: 'archive' }),
  decidedLogResponse: reply({
    kind: 'decidedLog',
    compactedIdx: 800,
    decidedIdx: 902,
    wallMs: WALL_MS,
    entries: packEntries([
      wire.encodeCommand({ kind: 'level', level: 5 }),
      wire.encodeCommand({ kind: 'stamp', wallMs: WALL_MS }),
    ]),
  }),
  busyNotice: {
    value: { leader: 3, forMs: 2_000 },
    bytes: wire.encodeServerReply(busyNoticeReply({ leader: 3, forMs: 2_000 })),
    decode: (frame) => busyNoticeIn(decodeReply(frame)),
  },
  clockNotice: clock({ kind: 'clockNotice', reading: READING, isServing: true }),
  clockQuery: clock({ kind: 'clockQuery' }),
  emptyClockReport: clock({ kind: 'clockReport', reading: undefined }),
  clockReport: clock({
    kind: 'clockReport',
    reading: {
      ...READING,
      ageMs: 250,
      isLive: true,
      cover: { decidedIdx: 900, lastEntry: { logMs: 4_000, wallMs: WALL_MS } },
    },
  }),
  unlistedUnit: unit({ isUnlisted: true }),
  unitWithBodies: unit({ hadBodies: true }),
  unitThatWantsScriptReads: unit({ wantsScriptReads: true }),
  batchThatTakesHeldReply: unit({ takesHeldReply: true }),
  uploadReference: { value: 300, bytes: uploadReference(300), decode: uploadIdOf },
  heldResults: {
    value: { sinceIdx: 900, name: 'reply', pieceCount: 3 },
    bytes: results.heldResults(900, { name: 'reply', pieceCount: 3 }),
    decode: results.nextStepOf,
  },
  needsUpload: {
    value: 'upload',
    bytes: results.needsUploadResults(900),
    decode: results.nextStepOf,
  },
  scriptReads: {
    value: {
      sinceIdx: 900,
      results: [{ kind: 'reply', reply: ':1\r\n', scriptReads: ['a', 'b'] }],
      stop: 'none',
    },
    bytes: written((writer) => {
      results.beginResults(writer, 900);
      results.writeScriptReads(writer, ['a', 'b']);
      results.writeResult(writer, { kind: 'reply', reply: ':1\r\n' });
      results.endResults(writer, 'none');
    }),
    decode: results.decodeResults,
  },
  moreMessages: event({ kind: 'more', index: 900, number: 2, offset: 70_000 }),
  notification: event({
    kind: 'notification',
    index: 900,
    db: 3,
    key: 'key',
    event: 'expired',
    isForKeyspace: true,
    isForKeyevent: false,
  }),
  lostKey: event({ kind: 'key', index: 900, db: 3, key: 'key', isLost: true }),
};

function recordedLines(): string[] {
  return readRoot('test/fixtures/protocol-11.txt').trim().split('\n');
}

it('every addition of protocol 11 encodes to the recorded bytes', () => {
  const lines = Object.entries(SAMPLES).map(
    ([name, { bytes }]) => `${name} ${Buffer.from(bytes).toString('hex')}`,
  );
  expect(lines).toEqual(recordedLines());
});

it('the recorded bytes of protocol 11 decode to the same values', () => {
  for (const line of recordedLines()) {
    const [name, hex] = line.split(' ') as [string, string];
    const { value, decode } = SAMPLES[name]!;
    expect(decode(Uint8Array.from(Buffer.from(hex, 'hex'))), name).toEqual(value);
  }
});
