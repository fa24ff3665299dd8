/** Finds out whether a gateway reaches a quorum, and writes its report for the node beside it. */

import { constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';

import type { Client } from '../../../runtime/client/index.js';
import { residentBytes } from '../../../io/platform/node/resident-bytes.js';
import { OmnikvError } from '../../../base/errors.js';
import { epochMs, realClock, sleep } from '../../../io/platform/node/real-time.js';
import type { GatewayReport } from '../../../logic/wire/node-status.js';
import { isDelayed } from '../requests/failures.js';
import { Quorum } from '../requests/quorum.js';

const INTERVAL_MS = 1_000;
/** Longer than an election, so that a failover leaves the gateway ready. */
const PROBE_DEADLINE_MS = 3_000;
/**
 * Every report has this size and overwrites the last one in place. It therefore needs no free space
 * on the disk, and causes no flush that would compete with the node's log.
 */
const REPORT_BYTES = 1_024;

export interface ReporterOptions {
  readonly client: Client;
  readonly path: string;
  readonly describe: (
    hasQuorum: boolean,
  ) => Omit<GatewayReport, 'osPid' | 'atEpochMs' | 'memoryBytes'>;
  readonly signal: AbortSignal;
}

/** Reports until `signal` aborts. No write is in progress once the promise has resolved. */
export async function keepReporting(options: ReporterOptions): Promise<void> {
  const { client, path, describe, signal } = options;
  let last = { commandCount: 0, atMs: -Infinity };
  const write = async (hasQuorum: boolean): Promise<void> => {
    const figures = describe(hasQuorum);
    const now = { commandCount: figures.commandCount, atMs: realClock.nowMs() };
    const rate =
      (now.commandCount - last.commandCount) / Math.max(now.atMs - last.atMs, INTERVAL_MS);
    last = now;
    const own = {
      commandsPerSecond: Math.max(0, Math.round(rate * 1_000)),
      osPid: process.pid,
      atEpochMs: epochMs(),
      memoryBytes: residentBytes(),
    };
    const text = JSON.stringify({ ...figures, ...own }).padEnd(REPORT_BYTES);
    // Without a report the gateway counts as down, which is no reason to stop serving.
    await writeFile(path, text, {
      flag: constants.O_WRONLY | constants.O_CREAT,
      mode: 0o600,
    }).catch(() => undefined);
  };
  await write(false);
  while (!signal.aborted) {
    await write(await reachesQuorum(client, signal));
    await sleep(INTERVAL_MS, signal).catch(() => undefined);
  }
}

/**
 * A linearizable read succeeds only with a quorum. This one is not a Redis command, which would
 * raise the feature level, and would keep an upgraded node unready until all others are upgraded.
 */
function reachesQuorum(client: Client, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (isReached: boolean): void => {
      signal.removeEventListener('abort', fail);
      resolve(isReached);
    };
    const fail = (): void => settle(false);
    signal.addEventListener('abort', fail);
    const request = {
      kind: 'getMany',
      keys: [],
      omitsValues: true,
      consistency: 'linearizable',
    } as const;
    client
      .send(request, { deadlineMs: PROBE_DEADLINE_MS, attemptMs: INTERVAL_MS, isPersistent: true })
      .then(
        () => true,
        (error: unknown) => isOnlyWaiting(new Quorum(client), error),
      )
      .then(settle, fail);
  });
}

/** Whether the read failed because the leader is busy with other requests (G30). */
async function isOnlyWaiting(quorum: Quorum, error: unknown): Promise<boolean> {
  if (realClock.nowMs() < quorum.busyUntilMs + PROBE_DEADLINE_MS) return true;
  return error instanceof OmnikvError && isDelayed(error) && (await quorum.isConfirmed());
}
