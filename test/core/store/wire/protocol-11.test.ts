/** The bytes that protocol 11 added keep their meaning. */

import { uploadIdOf, uploadReference } from '../../../../src/features/redis/engine/batch/batch.ts';
import * as results from '../../../../src/features/redis/engine/batch/results.ts';
import {
  busyNoticeIn,
  busyNoticeReply,
} from '../../../../src/core/store/wire/client-busy-notice.ts';
import type { ClockMessage } from '../../../../src/core/store/wire/clock-codec.ts';
import { FRAME_KIND } from '../../../../src/core/log/wire/frame.ts';
import * as wire from '../../../../src/core/store/wire/index.ts';
import { packEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import {
  decodeReply,
  describeRecording,
  event,
  relay,
  reply,
  request,
  unit,
  written,
  type Sample,
} from './protocol-samples.ts';

const WALL_MS = 1_800_000_000_000;
const READING = { ballot: { configurationId: 4, n: 7, priority: 2, pid: 3 }, logMs: 5_000 };

const clock = (value: ClockMessage) => relay(FRAME_KIND.clock, value);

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
  clockReport: clock({
    kind: 'clockReport',
    queryId: 7,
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

describeRecording('protocol-11.txt', SAMPLES);
