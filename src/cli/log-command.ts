/**
 * The base class of the commands that read the nodes' replicated log files.
 *
 * They read without locking the data directory, and never repair (D31). The end of a running node's
 * log may therefore look torn (partly written), and the command prints a note about that.
 */

import type { LocalCluster } from '../core/cluster/index.ts';
import type { FileSystem } from '../core/base/platform/ports/index.ts';
import { ClusterCommand } from './base/cluster-command.ts';

export interface LogTarget {
  readonly pid: number;
  readonly isRunning: boolean;
  /** The argument for the storage module's inspection functions. */
  readonly files: { readonly fileSystem: FileSystem; readonly path: string };
}

export abstract class LogCommand extends ClusterCommand {
  protected async targets(
    cluster: LocalCluster,
    selectors: readonly string[],
  ): Promise<readonly LogTarget[]> {
    const pids = await this.selectNodes(cluster, { selectors, fallback: 'all' });
    const down = await this.selectNodes(cluster, { selectors: [], fallback: 'down' });
    const targets = pids.map((pid) => ({
      pid,
      isRunning: !down.includes(pid),
      files: { fileSystem: cluster.fileSystem, path: cluster.layout.nodeDataDirectory(pid) },
    }));
    for (const { pid, isRunning } of targets) {
      if (isRunning)
        this.output.note(`node ${pid} is running: the end of its log may still change`);
    }
    return targets;
  }
}
