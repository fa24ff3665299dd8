/**
 * What every storage must do with entries, ballots and flushes. `CheckedStorage` compares the state
 * and the log after each step, so most checks only have to take the steps.
 */

import type { Configuration, Membership } from '../../../core/base/membership.ts';
import type { Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import { plainStopSigns } from '../../../core/log/omnipaxos/model/stop-sign.ts';
import type { FlushOutcome } from '../../../core/log/omnipaxos/model/storage-port.ts';
import type { CheckedStorage } from './checked-storage.ts';

/** Checks by the name of their test. */
export type Checks = Readonly<Record<string, <T>(log: CheckedStorage<T>) => void | Promise<void>>>;

/** The largest pid does not fit a signed 32-bit column. */
const LAST_PID = 2 ** 32 - 1;
const MEMBERSHIP: Membership = {
  configurationId: 1,
  members: [1, 3, 4, LAST_PID],
  readQuorumSize: 2,
  writeQuorumSize: 3,
};
const CLUSTER_NAME = "shop's café";
const NEXT: Configuration = { ...MEMBERSHIP, configurationId: 2, sinceIdx: 5, lastPid: LAST_PID };

export function ballot(n: number): Ballot {
  return { configurationId: 1, n, priority: n + 7, pid: LAST_PID - n };
}

export function thrownBy(call: () => unknown): { name?: unknown; code?: unknown } | undefined {
  try {
    call();
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

export const LOG_CHECKS: Checks = {
  'a new storage is empty, and counts as used once it has a promise': async (log) => {
    log.expect('isUsed', log.storage.isUsed, false);
    await log.flush();
    log.submit({ kind: 'setPromise', ballot: ballot(1) });
    await log.restart();
    if (log.options.open !== false) log.expect('isUsed', log.storage.isUsed, true);
  },

  'the operations of a batch are applied in order, and are visible at once': (log) => {
    log.submit(
      { kind: 'setPromise', ballot: ballot(5) },
      { kind: 'setAcceptedRound', ballot: ballot(4) },
      { kind: 'setDecidedRound', ballot: ballot(3) },
      log.appendAt(0, 3),
      log.appendAt(2, 2),
      { kind: 'setDecidedIdx', idx: 1 },
    );
  },

  'an append replaces the entries from its index on': async (log) => {
    log.submit(log.appendAt(0, 10));
    log.submit(log.appendAt(7, 3));
    await log.flush();
    log.submit(log.appendAt(4, 8));
  },

  'an append deletes the rest of the log, even if it has no entries': async (log) => {
    log.submit(log.appendAt(0, 12));
    for (const [fromIdx, count] of [
      [4, 2],
      [3, 0],
      [3, 1],
      [0, 0],
      [0, 2],
    ] as const) {
      log.submit(log.appendAt(fromIdx, count));
      await log.restart();
    }
  },

  'entries() includes the start of its range, but not the end': async (log) => {
    log.submit(log.appendAt(0, 8));
    await log.flush();
    log.submit(log.appendAt(8, 4));
    for (let fromIdx = 0; fromIdx <= 12; fromIdx++) {
      for (let toIdx = 12; toIdx >= fromIdx; toIdx--) log.compareRange(fromIdx, toIdx);
    }
  },

  'entries() returns a long range completely and in order': (log) => {
    log.submit(log.appendAt(0, 1_100));
  },

  'entries() throws a RangeError outside the log': (log) => {
    log.submit(log.appendAt(0, 6));
    for (const [fromIdx, toIdx] of [
      [5, 7],
      [-1, 3],
      [5, 4],
    ] as const) {
      const error = thrownBy(() => log.storage.entries(fromIdx, toIdx));
      log.expect(`the error of entries(${fromIdx}, ${toIdx})`, error?.name, 'RangeError');
    }
  },

  'entries() stays within maxBytes, but returns at least one entry': async (log) => {
    log.submit(log.appendAt(0, 10));
    const sizes = log.storage.entries(4, 7).map((entry) => log.storage.sizeOf(entry));
    if (!sizes.every((size) => size > 0)) log.fail('sizeOf() must return a positive number');
    const maxBytes = sizes.reduce((sum, size) => sum + size, 0);
    for (let round = 0; round < 2; round++) {
      log.compareRange(4, 10, { maxBytes, count: 3 });
      log.compareRange(4, 10, { maxBytes: maxBytes - 1, count: 2 });
      log.compareRange(4, 10, { maxBytes: 0, count: 1 });
      log.compareRange(4, 10, { maxBytes: Infinity, count: 6 });
      await log.flush();
    }
  },

  'a stop sign is stored unchanged, unless sizeOf() rejects it': <T>(log: CheckedStorage<T>) => {
    const { stopSigns = plainStopSigns<T>() } = log.options;
    const entry = stopSigns.entryOf({ ends: 1, next: NEXT, metadata: 'next' });
    // `reconfigure` measures the stop sign first, so it never proposes one that `sizeOf` rejects.
    if (thrownBy(() => log.storage.sizeOf(entry)) !== undefined) return;
    log.submit(log.appendAt(0, 4));
    log.submit({ kind: 'appendOnPrefix', fromIdx: 4, entries: [entry] });
  },

  'the latest configuration is kept': async (log) => {
    log.submit(log.appendAt(0, 6), { kind: 'setDecidedIdx', idx: 6 });
    log.submit({ kind: 'setConfiguration', configuration: NEXT });
    await log.restart();
    const configuration = { ...NEXT, configurationId: 3, members: [1, 3, 4], sinceIdx: 6 };
    log.submit({ kind: 'setConfiguration', configuration });
    log.submit({ kind: 'setPromise', ballot: { ...ballot(1), configurationId: 3 } });
  },

  'overlapping flushes call back once each, in order, with their batches durable': async (log) => {
    const ended: { position: number; outcome: FlushOutcome }[] = [];
    const positions = Array.from({ length: 10 }, (_, at) => at + 1);
    const flushes = positions.map((position) => {
      log.submit(log.appendAt(position - 1, 1));
      return new Promise((resolve) => {
        log.storage.startFlush((outcome) => resolve(ended.push({ position, outcome })));
      });
    });
    await Promise.all(flushes);
    await log.flush();
    log.expect(
      'the order of the callbacks',
      ended.map(({ position }) => position),
      positions,
    );
    for (const { position, outcome } of ended) {
      if (outcome.kind === 'failed') throw outcome.error;
      if (outcome.position >= position && outcome.position <= positions.length) continue;
      log.fail(`startFlush() after batch ${position} reported the position ${outcome.position}`);
    }
  },

  'holdToMembership(), if present, rejects another pid, other members and other quorums': async (
    log,
  ) => {
    if (log.storage.holdToMembership === undefined) return;
    log.storage.holdToMembership(1, MEMBERSHIP);
    log.submit({ kind: 'setPromise', ballot: ballot(1) });
    for (const [change, pid, membership] of [
      ['another pid', 3, MEMBERSHIP],
      ['another configuration id', 1, { ...MEMBERSHIP, configurationId: 2 }],
      ['other members', 1, { ...MEMBERSHIP, members: [1, 2, 3, 4] }],
      ['other quorums', 1, { ...MEMBERSHIP, readQuorumSize: 3, writeQuorumSize: 2 }],
    ] as const) {
      await log.restart();
      const error = thrownBy(() => log.storage.holdToMembership?.(pid, membership));
      log.expect(`the code of the error for ${change}`, error?.code, 'OMNIKV_CONFIG_CHANGED');
    }
    await log.restart();
    log.storage.holdToMembership(1, MEMBERSHIP);
  },

  'holdToClusterName(), if present, rejects another name': async (log) => {
    if (log.storage.holdToClusterName === undefined) return;
    startAs(log, CLUSTER_NAME);
    log.submit({ kind: 'setPromise', ballot: ballot(1) });
    // A server without a name may use the data, and must leave the name in place.
    await log.restart();
    startAs(log, undefined);
    log.submit({ kind: 'setPromise', ballot: ballot(2) });
    await log.restart();
    await expectName(log);
  },

  'holdToClusterName(), if present, gives its first name to data that has none': async (log) => {
    if (log.storage.holdToClusterName === undefined) return;
    startAs(log, undefined);
    log.submit({ kind: 'setPromise', ballot: ballot(1) });
    await log.restart();
    startAs(log, CLUSTER_NAME);
    log.submit({ kind: 'setPromise', ballot: ballot(2) });
    await log.flush();
    await (log.options.crash === undefined ? log.restart() : log.crash());
    await expectName(log);
  },

  'setLogId(), if present, makes logId durable at once': async (log) => {
    if (log.storage.setLogId === undefined) return;
    const logId = '0123456789abcdef'.repeat(2);
    startAs(log, undefined);
    log.submit({ kind: 'setPromise', ballot: ballot(1) });
    await log.flush();
    log.expect('the logId of a new storage', log.storage.logId, undefined);
    log.storage.setLogId(logId);
    await (log.options.crash === undefined ? log.restart() : log.crash());
    startAs(log, CLUSTER_NAME);
    log.expect('logId', log.storage.logId, logId);
  },
};

/** Makes the calls with which a server begins to use its storage. */
function startAs<T>({ storage }: CheckedStorage<T>, clusterName: string | undefined): void {
  storage.holdToMembership?.(1, MEMBERSHIP);
  if (clusterName !== undefined) storage.holdToClusterName?.(clusterName);
}

async function expectName<T>(log: CheckedStorage<T>): Promise<void> {
  for (const other of ['bank', CLUSTER_NAME.toUpperCase()]) {
    const error = thrownBy(() => startAs(log, other));
    log.expect(`the code of the error for the name ${other}`, error?.code, 'OMNIKV_CONFIG_CHANGED');
    await log.restart();
  }
  startAs(log, CLUSTER_NAME);
}

export const CRASH_CHECKS: Checks = {
  'a crash loses no durable batch, and never a part of a batch': async (log) => {
    for (let n = 1; n <= 12; n++) {
      log.submit(
        { kind: 'setPromise', ballot: ballot(n) },
        log.appendAt(Math.max(0, log.expected.acceptedIdx - 1), 3),
        { kind: 'setAcceptedRound', ballot: ballot(n) },
      );
      // The crashes come with none to three unflushed batches.
      if (n % 4 === 0) await log.flush();
      if (n % 3 === 0) await log.crash();
    }
  },
};
