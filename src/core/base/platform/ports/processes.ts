/**
 * The port for inspecting the machine's processes.
 *
 * The kernel reuses pids, so a process is identified by its pid, start time and boot id together
 * (S5). A zombie still has its pid, but counts as dead (D30).
 */

export interface ProcessIdentity {
  readonly osPid: number;
  /** The unit depends on the adapter that recorded it, which `bootId` identifies. */
  readonly startTime: number;
  readonly bootId: string;
}

export interface LivingProcess {
  /** True if the process is suspended by SIGSTOP or by a debugger. */
  readonly isStopped: boolean;
  /** True if the process was killed or is exiting. False if the system does not report that. */
  readonly isExiting: boolean;
  /** The process group id, or undefined if the system does not report it. */
  readonly group: number | undefined;
  /**
   * The node id on the process's command line, `any` for `omnikv run`, or undefined if the process
   * is not a node.
   */
  readonly nodePid: number | 'any' | undefined;
}

/** A process whose command line shows that it was started as a node. */
export interface NodeCommand {
  readonly identity: ProcessIdentity;
  /** The node id, or `any` for `omnikv run`, whose id follows only from the data that it holds. */
  readonly pid: number | 'any';
  /**
   * Whether the command line has `--place`, which omnikv passes to the nodes that it spawns. Without
   * it, the process may be a client command or another program with `--node` and `--dir`.
   */
  readonly isSpawned: boolean;
  /** A usable path to the process's cluster directory, or undefined if none is known. */
  readonly directory: string | undefined;
  /**
   * The `dev:inode` of the process's working directory, and whether that directory holds a cluster.
   * Unlike a path, this stays valid if the directory is moved.
   */
  readonly place: { readonly identity: string | undefined; readonly isCluster: boolean };
}

export interface ProcessTable {
  /** Returns the identity of the calling process. */
  current(): ProcessIdentity;
  /** Returns the identity of a child process that was just started. */
  spawned(osPid: number): ProcessIdentity;
  /**
   * Returns the process's state, or undefined if it has exited, even if its pid was reused. An
   * identity that another adapter recorded also counts as exited.
   */
  inspect(identity: ProcessIdentity): Promise<LivingProcess | undefined>;
  /** Returns undefined if the process has exited or is not a node. */
  nodeOf(osPid: number): Promise<NodeCommand | undefined>;
  /**
   * Lists the node processes of all clusters that are visible to this user. Nodes that are embedded
   * in a program are not found.
   */
  nodes(): Promise<readonly NodeCommand[]>;
}

/** A process and its place among the others. The optional fields are known only on Linux. */
export interface ListedProcess {
  readonly osPid: number;
  readonly parent: number;
  readonly group: number;
  readonly session?: number;
  readonly startTime?: number;
}

export interface ProcessList {
  readonly hasStartTimes: boolean;
  /** Lists all processes that have not exited. */
  list(): readonly ListedProcess[];
  /** Describes a child as it was just started, even if it has exited. A detached one leads a session. */
  describeChild(osPid: number, isDetached: boolean): ListedProcess;
  /** The `NAME=value` entries that a process started with, or none if they cannot be read. */
  environmentOf(osPid: number): readonly string[];
}
