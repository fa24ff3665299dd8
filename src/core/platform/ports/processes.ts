/**
 * The port to the machine's processes.
 *
 * A pid alone names nobody: the kernel gives it to somebody else later. A process is named by pid,
 * start time and boot id together (S5). A zombie has a pid too, and counts as dead (D30).
 */

export interface ProcessIdentity {
  readonly osPid: number;
  /** In the unit of the adapter that wrote it, which the boot id tells apart. */
  readonly startTime: number;
  readonly bootId: string;
}

export interface LivingProcess {
  /** By SIGSTOP, or by a debugger. */
  readonly isStopped: boolean;
  /** Of processes; undefined if the system does not tell. */
  readonly group: number | undefined;
  /** The node that it was started as, by its command line; undefined: none. */
  readonly nodePid: number | undefined;
}

/** A process that was started as a node, as its command line says. */
export interface NodeCommand {
  readonly identity: ProcessIdentity;
  readonly pid: number;
  /** What `--dir` names, as a path that leads there; undefined if none is known. */
  readonly directory: string | undefined;
  /** Where it works: `dev:inode`, and whether a cluster lies there. It stays true after a move. */
  readonly place: { readonly identity: string | undefined; readonly isCluster: boolean };
}

export interface ProcessTable {
  /** The process that asks. */
  current(): ProcessIdentity;
  /** A child that was started a moment ago. */
  spawned(osPid: number): ProcessIdentity;
  /** Undefined once this very process is gone, even if another one has its pid now. */
  look(identity: ProcessIdentity): Promise<LivingProcess | undefined>;
  /** Undefined if the process is gone, or is not a node. */
  nodeOf(osPid: number): Promise<NodeCommand | undefined>;
  /** All nodes of all clusters that we may see. */
  nodes(): Promise<readonly NodeCommand[]>;
}
