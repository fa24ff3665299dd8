/** Runs the load of `omnikv bench --record` until it is stopped, and checks its history. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LineFile } from '../../src/lab/cli/line-file.ts';
import { startRecording } from '../../src/lab/checker/recording.ts';
import { realPorts } from '../../src/core/client/real-ports.ts';
import { runRecordedLoop } from '../../src/lab/load/index.ts';
import { openClient } from './cluster-client.js';

const WORKLOAD = { operation: 'mixed', keyCount: 64, valueSizeBytes: 8, durationMs: Infinity };

/**
 * Runs `work` under a load on new keys, and returns the load's report. Throws unless the history,
 * which ends with a read of every key, is linearizable. `pauseMs` separates the calls of one caller.
 *
 * @param {import('./omnikv.js').Sandbox} sandbox
 * @param {{ concurrency: number, pauseMs?: number, deadlineMs?: number }} options
 * @param {() => Promise<void>} work
 */
export async function underCheckedLoad(sandbox, { concurrency, pauseMs = 0, deadlineMs }, work) {
  const history = join(sandbox.directory, 'history.ndjson');
  const file = new LineFile(history);
  const client = openClient(sandbox.directory, { deadlineMs, maxSessions: concurrency });
  const recorded = startRecording({ writeLine: (line) => file.write(line) })(client);
  const stopping = new AbortController();
  const { signal } = stopping;
  const send = async (request) => {
    if (pauseMs > 0 && !signal.aborted) await sleep(pauseMs);
    return await recorded.send(request);
  };
  const [report] = await Promise.all([
    runRecordedLoop({ send }, { ...WORKLOAD, concurrency, signal }, realPorts),
    work().finally(() => stopping.abort()),
  ]).finally(() => client.close());
  file.close();
  await sandbox.ok(['check', history, '--timeout', '10m']);
  return report;
}
