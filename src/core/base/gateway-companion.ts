/** The Redis gateway that `omnikv run --redis` keeps beside its node, as the node sees it. */
export interface GatewayCompanion {
  /** The base name of the gateway's files. */
  readonly name: string;
  readonly restartCount: number;
  /** The gateway's process, until this process has seen it exit. */
  readonly osPid: number | undefined;
  /** Passes SIGHUP on. */
  reload(): void;
  /** Resolves when the gateway has exited. */
  stop(): Promise<void>;
}

/**
 * Starts `omnikv run` again in this process, so that it replaces its damaged node or waits for a
 * rescue. `gatewayPid` names a child process that has yet to be reaped. Returns only if the program
 * is no longer installed where it was.
 */
export type Restart = (damage?: string, gatewayPid?: number) => void;
