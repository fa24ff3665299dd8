/** Reads a cluster's past events from the ends of its nodes' logs. */

import type { Cluster } from '../../core/cluster/index.js';
import { LogTail } from './log-tail.js';
import { loggerFileOf } from '../base/node-config-file.js';
import { pastEventsOf, type Past } from '../../core/admin/events/past-events.js';
import { parseLogLine } from './render-log-line.js';

/** The number of lines to read per node, which is enough for the latest events. */
const LAST_LINES = 400;

/** Returns a function that rereads the logs on each call. */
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
