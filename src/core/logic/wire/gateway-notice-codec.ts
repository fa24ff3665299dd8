/** The bytes of a `gatewayReport` request. */

import { oneOf, optional, record, text, uint } from '../../base/codec/fields.js';
import type { GatewayNotice, GatewayReport } from './node-status.js';

const report = record<GatewayReport>({
  state: oneOf({ ready: 1, noQuorum: 2, waiting: 3 }, 'state of a gateway'),
  version: optional(text(64, 'version')),
  osPid: uint,
  atEpochMs: uint,
  url: optional(text(300, 'URL')),
  clientCount: uint,
  maxClientCount: uint,
  blockedCount: uint,
  commandCount: uint,
  commandsPerSecond: optional(uint),
  errorCount: uint,
  failedLoginCount: uint,
  rejectedConnectionCount: uint,
  failedHandshakeCount: uint,
  memoryBytes: uint,
  certificateExpiresAtEpochMs: optional(uint),
});

export const gatewayNotice = record<GatewayNotice>({
  host: text(255, 'host'),
  place: text(16, 'place'),
  report: optional(report),
});
