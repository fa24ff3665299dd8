/** Reads a cluster's past events from the ends of its nodes' logs. */

import { isRemote, type ReachedCluster } from '../../../core/cluster/index.ts';
import { LogTail } from '../../../cli/views/log-tail.ts';
import { loggerFileOf } from '../../../cli/base/node-config-file.ts';
import { pastEventsOf, type PastEvents } from '../events/past-events.ts';
import { fetchRemoteLines } from '../events/remote-events.ts';
import { parseLogLine } from '../../../cli/views/render-log-line.ts';

/** The default number of lines to read from the log of each node on this host. */
const LAST_LINES = 400;

/**
 * Returns a function that rereads the logs of the nodes on this host on each call. The nodes on
 * other hosts are asked only once, now.
 */
export async function openPastEvents(
  cluster: ReachedCluster,
  lineCount = LAST_LINES,
): Promise<() => PastEvents> {
  const logs = isRemote(cluster)
    ? []
    : await Promise.all(
        cluster.pids.map(async (pid) => ({ pid, path: await loggerFileOf(cluster, pid) })),
      );
  const remoteLines = await fetchRemoteLines(cluster);
  return () => {
    const lines = logs.flatMap(({ pid, path }) => {
      return new LogTail(path).readLast(lineCount).map((text) => parseLogLine(pid, text));
    });
    const nowEpochMs = Date.now();
    const isNetworked = cluster.network.remotePids.length > 0;
    return {
      nowEpochMs,
      events: pastEventsOf([...lines, ...remoteLines], nowEpochMs, isNetworked),
    };
  };
}
