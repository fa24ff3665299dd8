/**
 * The public types of a test cluster. They are kept apart from the implementation, so that a
 * program's compiler need not read it.
 */

import type { Kv } from '../../core/client/kv/kv.ts';

/** How long a fault lasts. */
export interface FaultOptions {
  /** Undoes the fault after this many milliseconds. By default the fault remains. */
  readonly forMs?: number;
}

/** How slow a disk is, and for how long. */
export interface SlowDiskOptions extends FaultOptions {
  /** How much longer each sync takes, in milliseconds. */
  readonly delayMs: number;
}

/** Which faults `chaos` injects, and for how long. */
export interface ChaosOptions {
  /** How long to inject faults, in milliseconds. */
  readonly forMs: number;
  /** Seeds the schedule of faults. Default: 1, so every run has the same schedule. */
  readonly seed?: number;
  /** The kinds of fault: a list of `crash`, `pause` and `disk`. Default: `crash,pause`. */
  readonly mix?: string;
}

/** A condition for `waitFor`, in the syntax of `omnikv wait --for`. */
export type WaitTarget =
  | 'leader'
  | 'quorum'
  | 'synced'
  | `decided=${number}`
  | `node=${number}:${'up' | 'down'}`;

/**
 * A cluster of real processes. Nodes are named as on the command line: `'2'`, `'1,3'`, `'all'`,
 * `'leader'`, `'followers'`, `'random'`, `'minority'`, `'down'`, `'zone:a'`.
 */
export interface TestCluster extends AsyncDisposable {
  /** The cluster directory, which contains `logs/` and works with `omnikv status --dir`. */
  readonly dir: string;
  /**
   * With `redis: true`, the URL of the Redis gateway for any Redis client: a free port of
   * 127.0.0.1, with a random password. The gateway also serves `run/redis.sock` in `dir`.
   */
  readonly redisUrl?: string | undefined;
  /** Opens a handle on the cluster. Closing the cluster also closes the handle. */
  connect(): Promise<Kv>;
  /** Kills nodes with SIGKILL. No acknowledged write is lost. */
  crash(nodes: string): Promise<void>;
  /**
   * Restarts nodes on their data and waits until they have caught up. Default: all that are down.
   */
  recover(nodes?: string): Promise<void>;
  /**
   * Replaces nodes with new ones, as after a disk failure, while the cluster keeps serving. The new
   * nodes get new ids. The old nodes are stopped, and their data is moved aside.
   */
  replace(nodes: string): Promise<void>;
  /** Pauses nodes with SIGSTOP. With `forMs`, the promise resolves once they have been resumed. */
  pause(nodes: string, options?: FaultOptions): Promise<void>;
  /** Resumes paused nodes. Default: all of them. */
  resume(nodes?: string): Promise<void>;
  /**
   * Cuts links so that they silently drop messages: `'1-3'`, `'1>3'` for one direction,
   * `'leader-followers'` or `'zone:a-others'`. With `forMs` the links heal automatically, but the
   * call does not wait for that.
   */
  cut(links: string, options?: FaultOptions): Promise<void>;
  /**
   * Makes every sync of the nodes' disks take longer. The fault stays across restarts. With `forMs`
   * it ends automatically, but the call does not wait for that. While it lasts, the nodes sync every
   * write even without `isDurable`. Rejects if a running node does not confirm the fault.
   */
  slowDisk(nodes: string, options: SlowDiskOptions): Promise<void>;
  /** Like `slowDisk`, but no sync completes until the fault ends. No data is lost. */
  stallDisk(nodes: string, options?: FaultOptions): Promise<void>;
  /** Removes the faults of the nodes' disks. Default: all of them. */
  healDisk(nodes?: string): Promise<void>;
  /** Heals the named links. Default: all links and all disks. */
  heal(links?: string): Promise<void>;
  /** Transfers leadership gracefully, and returns the id of the new leader. */
  moveLeader(): Promise<number>;
  /**
   * Repeatedly injects faults into a minority of the nodes. Afterwards every node is running again.
   * Rejects if a node is not running at the start, exits on its own or does not come back, or if
   * the cluster cannot spare a node.
   */
  chaos(options: ChaosOptions): Promise<void>;
  /**
   * Waits for a condition, such as `'leader'` or `'synced'` (every node has all decided entries).
   */
  waitFor(what: WaitTarget): Promise<void>;
  /**
   * Rejects if two nodes hold different states, or if the nodes cannot be compared, for example
   * because one is down or paused. With `record`, it also rejects if the responses are not
   * linearizable, for example after a stale read or a lost or duplicated write.
   */
  verify(): Promise<void>;
  /** Kills the nodes and removes the directory, unless `verify` has found a violation. */
  close(): Promise<void>;
}
