/** The measurements that the coordination benchmark takes of each system. */

export interface Workload {
  /** The number of callers, contenders or watchers. */
  readonly concurrency: number;
  /** The key that a transaction checks, the name of the lock, or the watched prefix. */
  readonly name: string;
  readonly durationMs: number;
}

export interface Coordinator {
  /** Returns the rate of transactions that check that one key is absent, and write two others. */
  transactions(workload: Workload & { readonly keyCount: number }): Promise<number>;
  /** Returns how often per second a contender acquires and releases the lock. */
  locks(workload: Workload): Promise<number>;
  /** Returns the 99th percentile of the milliseconds from the start of a put until a watcher has it. */
  watches(workload: Workload & { readonly intervalMs: number }): Promise<number>;
}
