/**
 * How the bounds in `limits.ts` relate to each other. A failure here shows what depends on a
 * changed bound.
 */

import { expect, it } from 'vitest';
import type { Command } from '../../../src/core/store/kv/operations/command.ts';
import * as limits from '../../../src/core/base/limits.ts';
import { ENTRY_PREFIX_BYTES } from '../../../src/core/log/storage/format/batch-codec.ts';
import { RECORD_HEADER_BYTES } from '../../../src/core/log/storage/format/record.ts';
import { encodeCommand } from '../../../src/core/store/kv/operations/command-codec.ts';
import { FRAME_HEADER_BYTES, FRAME_TRAILER_BYTES } from '../../../src/core/log/wire/frame.ts';

const ELECTION_TIMEOUT_MS = limits.TICK_MS * limits.DEFAULT_ELECTION_TICK_TIMEOUT;
/** The overhead of a message or record in addition to its entries, including all headers. */
const FIELDS_BYTES = 1_024 + RECORD_HEADER_BYTES + FRAME_HEADER_BYTES + FRAME_TRAILER_BYTES;

const largestKey = 'k'.repeat(limits.MAX_KEY_BYTES);
const largest = sizeOf({
  kind: 'put',
  key: largestKey,
  value: { kind: 'bytes', value: new Uint8Array(limits.MAX_VALUE_BYTES) },
  condition: undefined,
});
const smallest = sizeOf({ kind: 'delete', keys: ['k'] });

function sizeOf(operation: Extract<Command, { kind: 'request' }>['operation']): number {
  return encodeCommand({ kind: 'request', sessionId: 1, sequence: 1, operation }).length;
}

it('the largest write and the largest delete each fit a client frame (R5, N5)', () => {
  const keys = new Array<string>(limits.MAX_KEYS_PER_DELETE).fill(largestKey);
  expect(largest + FIELDS_BYTES).toBeLessThan(limits.MAX_CLIENT_FRAME_BYTES);
  expect(sizeOf({ kind: 'delete', keys }) + FIELDS_BYTES).toBeLessThan(
    limits.MAX_CLIENT_FRAME_BYTES,
  );
});

it('a page of a scan fits a frame, whether it ends with a small item or holds one large item (N5)', () => {
  const page = Math.max(limits.MAX_SCAN_BYTES, limits.MAX_VALUE_BYTES + limits.MAX_KEY_BYTES);
  expect(page + FIELDS_BYTES).toBeLessThan(limits.MAX_CLIENT_FRAME_BYTES);
});

it('the undecided log fits one record and one frame, even if it holds only small writes (L1)', () => {
  const count = Math.ceil(limits.MAX_UNDECIDED_BYTES / smallest);
  const whole = limits.MAX_UNDECIDED_BYTES + count * ENTRY_PREFIX_BYTES + FIELDS_BYTES;
  expect(whole).toBeLessThan(limits.MAX_RECORD_BYTES);
  expect(whole).toBeLessThan(limits.MAX_PEER_FRAME_BYTES);
});

it('a chunk with one extra entry fits a frame, and the largest entry fits the log (L2)', () => {
  const chunk = Math.max(limits.MAX_CHUNK_BYTES, limits.MAX_SYNC_BYTES) + largest;
  expect(chunk + FIELDS_BYTES).toBeLessThan(limits.MAX_PEER_FRAME_BYTES);
  expect(largest).toBeLessThan(limits.MAX_UNDECIDED_BYTES);
  expect(largest).toBeLessThan(limits.MAX_WAITING_REQUEST_BYTES);
});

it('the largest record fits a segment, and the last entries stay in memory (D11)', () => {
  expect(limits.MAX_RECORD_BYTES).toBeLessThan(limits.MAX_SEGMENT_BYTES);
  expect(limits.MIN_SEGMENT_BYTES).toBeLessThan(limits.DEFAULT_SEGMENT_BYTES);
  expect(limits.MAX_UNDECIDED_BYTES).toBeLessThan(limits.LOG_TAIL_CACHE_BYTES);
});

it('a full window to a follower, plus one frame, does not overflow its link (R3)', () => {
  const waiting = limits.MAX_INFLIGHT_BYTES + limits.MAX_PEER_FRAME_BYTES;
  expect(waiting).toBeLessThanOrEqual(limits.MAX_PEER_SEND_BUFFER_BYTES);
  expect(limits.MIN_INFLIGHT_BYTES).toBeLessThan(limits.MAX_CHUNK_BYTES);
  expect(limits.MAX_CHUNK_BYTES).toBeLessThan(limits.MAX_INFLIGHT_BYTES);
});

it('one request or response never fills the buffer of its connection (R4)', () => {
  const { MAX_CLIENT_FRAME_BYTES, CLIENT_HIGH_WATER_BYTES } = limits;
  expect(CLIENT_HIGH_WATER_BYTES + MAX_CLIENT_FRAME_BYTES).toBeLessThan(
    limits.MAX_CLIENT_REQUEST_BUFFER_BYTES,
  );
  expect(MAX_CLIENT_FRAME_BYTES).toBeLessThan(limits.MAX_CLIENT_SEND_BUFFER_BYTES);
});

it("a request's deadline outlasts an election, and a client's timeout outlasts that deadline (E4, C6)", () => {
  expect(5 * ELECTION_TIMEOUT_MS).toBeLessThan(limits.ELECTION_WAIT_MS);
  expect(limits.ELECTION_WAIT_MS).toBeLessThan(limits.DEFAULT_COMMAND_TIMEOUT_MS);
  expect(limits.MAX_TICKS_AT_ONCE).toBeLessThan(limits.DEFAULT_ELECTION_TICK_TIMEOUT);
});

it('all steps of a shutdown fit its grace period (S1)', () => {
  const steps = limits.SHUTDOWN_HAND_OVER_MS + limits.SHUTDOWN_DRAIN_MS + limits.CLOSE_TIMEOUT_MS;
  expect(steps).toBeLessThan(limits.SHUTDOWN_GRACE_MS);
  const distance = (limits.HAND_OVER_ROUND_TRIPS + 1) * limits.MAX_ROUND_TRIP_MS;
  expect(steps + distance).toBeLessThan(limits.SHUTDOWN_GRACE_MS);
  const companionMs = limits.COMPANION_STOP_MS + limits.COMPANION_KILL_MS;
  expect(2 * companionMs).toBeLessThan(limits.SHUTDOWN_GRACE_MS);
  expect(limits.SHUTDOWN_HAND_OVER_MS).toBeLessThanOrEqual(ELECTION_TIMEOUT_MS);
  expect(2 * limits.HAND_OVER_ATTEMPT_MS).toBeLessThan(limits.SHUTDOWN_HAND_OVER_MS);
});

it('one client cannot use all sessions, and the minimum file limit suffices for nine nodes (C3, R9)', () => {
  expect(limits.MAX_CLIENT_SESSIONS).toBeLessThan(limits.DEFAULT_SESSION_LIMIT);
  const peers = limits.MAX_INIT_NODES - 1;
  const reserved = limits.RESERVED_FILES + peers * limits.RESERVED_FILES_PER_PEER;
  expect(reserved).toBeLessThan(limits.MIN_OPEN_FILES / 2);
});
