/**
 * The events of a cluster so far, from the ends of its nodes' logs.
 */

import type { Cluster } from '../../core/cluster/index.js';
import { LogTail } from './log-tail.js';
import { loggerFileOf } from '../base/node-config-file.js';
import { pastEventsOf, type Past } from '../../core/admin/events/past-events.js';
import { parseLogLine } from './render-log-line.js';

/** Of each node: enough for the latest events. */
const LAST_LINES = 400;

/** Each call of what it gives reads the logs anew. */
export async function openPastEvents(
  cluster: Cluster,
  lineCount = LAST_LINES,
): Promise<() => Past> {
  const logs = await Promise.all(
    cluster.pids.map(async (pid) => ({ pid, path: await loggerFileOf(cluster, pid) })),
  );
  return () => {
    const lines = logs.flatMap(({ pid, path }) => {
      return new LogTail(path).readLast(lineCount).map((text) => parseLogLine(pid, text));
    });
    const nowEpochMs = Date.now();
    return { nowEpochMs, events: pastEventsOf(lines, nowEpochMs) };
  };
}
