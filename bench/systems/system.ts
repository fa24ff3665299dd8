/**
 * The interfaces of a measured system, and of the driver that calls it.
 *
 * A system runs on this machine, in its own directory. The driver runs in the load processes, and
 * knows only the system's `address`.
 */

/**
 * The benchmarks measure servers that have been running for a while. V8 compiles code as it runs,
 * so omnikv's puts are a fifth slower in the first second than after ten.
 */
export const WARM_UP_MS = 10_000;

export interface StartOptions {
  /** An empty directory that belongs to the run. */
  readonly directory: string;
  readonly nodeCount: number;
}

export interface RunningNode {
  readonly name: string;
  readonly osPid: number;
  /** The directory that holds this node's data. */
  readonly dataPath: string;
  /**
   * Connects a driver to this node alone. Undefined if the system has one address for all nodes.
   */
  readonly address?: string;
}

export interface RunningSystem {
  /** An opaque string that the driver needs to connect. */
  readonly address: string;
  readonly nodes: readonly RunningNode[];
  /** Returns the current leader, or undefined if there is none. */
  leader(): Promise<RunningNode | undefined>;
  stop(): Promise<void>;
}

export interface System {
  readonly name: string;
  /** One line for the report that says what an acknowledgement guarantees. */
  readonly durability: string;
  /**
   * Returns what is missing on this machine and how to install it, or undefined if the system can
   * run.
   */
  missing(): Promise<string | undefined>;
  /** Resolves when the first write would be served. */
  start(options: StartOptions): Promise<RunningSystem>;
}

export interface DriverOptions {
  readonly address: string;
  /** The maximum number of calls in flight. */
  readonly concurrency: number;
  readonly valueBytes: number;
}

export interface Driver {
  /** Resolves when the write is acknowledged. `sequence` makes the value differ from call to call. */
  put(key: string, sequence: number): Promise<unknown>;
  /** Uses the system's strongest read. Also resolves if the key is missing. */
  get(key: string): Promise<unknown>;
  close(): Promise<void>;
}

/** A driver's module exports this as `connect`. */
export type Connect = (options: DriverOptions) => Promise<Driver>;
