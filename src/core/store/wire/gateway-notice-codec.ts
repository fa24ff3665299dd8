/** The bytes of the requests `gatewayReport` and `gatewayAssertions`. */

import { oneOf, optional, record, text, uint } from '../../base/codec/fields.ts';
import type { AssertionNotice, GatewayNotice, GatewayReport } from './node-status.ts';

const report = record<Omit<GatewayReport, 'assertionFailureCount' | 'issuer'>>({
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

const host = text(255, 'host');
const place = text(16, 'place');

export const gatewayNotice = record<GatewayNotice>({ host, place, report: optional(report) });

export const assertionNotice = record<AssertionNotice>({ host, place, failureCount: uint });
