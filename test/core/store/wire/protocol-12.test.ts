/** The bytes that protocol 12 added keep their meaning. */

import { UNLISTED_CHANGES } from '../../../../src/features/redis/engine/batch/events.ts';
import * as results from '../../../../src/features/redis/engine/batch/results.ts';
import { FRAME_KIND } from '../../../../src/core/log/wire/frame.ts';
import type { GatewayReport } from '../../../../src/core/store/wire/node-status.ts';
import {
  describeRecording,
  event,
  relay,
  request,
  unit,
  written,
  type Sample,
} from './protocol-samples.ts';

const WALL_MS = 1_800_000_000_000;
const FIGURES = {
  osPid: 4_000,
  atEpochMs: WALL_MS,
  clientCount: 11,
  maxClientCount: 10_000,
  blockedCount: 2,
  commandCount: 70_000,
  errorCount: 3,
  failedLoginCount: 4,
  rejectedConnectionCount: 5,
  failedHandshakeCount: 6,
  memoryBytes: 90_000_000,
};
const WITH_CALLS: results.UnitResult = {
  kind: 'reply',
  reply: ':1\r\n',
  scriptCalls: [
    ['3', 'GET', 'a'],
    ['15', 'INCR', 'b'],
  ],
};

function gateway(report: GatewayReport | undefined): Sample {
  return request({ kind: 'gatewayReport', notice: { host: 'app.example', place: '6379', report } });
}

const SAMPLES: Readonly<Record<string, Sample>> = {
  receipt: relay(FRAME_KIND.transfer, { kind: 'transfer', form: 'receipt' }),
  slowReceipt: relay(FRAME_KIND.transfer, { kind: 'transfer', form: 'slowReceipt' }),
  piece: relay(FRAME_KIND.transfer, { kind: 'transfer', form: 'piece' }),
  logPage: request({ kind: 'logPage', fromIdx: 900, toIdx: 1_000 }),
  forgetArchive: request({ kind: 'forgetArchive' }),
  readyGateway: gateway({
    ...FIGURES,
    state: 'ready',
    version: '0.5.0',
    url: 'rediss://app.example:6379',
    commandsPerSecond: 700,
    certificateExpiresAtEpochMs: WALL_MS + 60_000,
  }),
  gatewayWithoutQuorum: gateway({ ...FIGURES, state: 'noQuorum' }),
  waitingGateway: gateway({ ...FIGURES, state: 'waiting' }),
  stoppedGateway: gateway(undefined),
  unitThatWantsScriptCalls: unit({ wantsScriptCalls: true }),
  scriptCalls: {
    value: { sinceIdx: 900, results: [WITH_CALLS], stop: 'none' },
    bytes: written((writer) => {
      results.beginResults(writer, 900);
      results.writeResult(writer, WITH_CALLS);
      results.endResults(writer, 'none');
    }),
    decode: results.decodeResults,
  },
  unlistedChanges: event({ kind: 'database', index: 900, db: UNLISTED_CHANGES }),
};

describeRecording('protocol-12.txt', SAMPLES);
