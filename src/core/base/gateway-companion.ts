/** The Redis gateway that `omnikv run --redis` keeps beside its node, as the node sees it. */
export interface GatewayCompanion {
  /** The base name of the gateway's files. */
  readonly name: string;
  readonly restartCount: number;
  /** Passes SIGHUP on. */
  reload(): void;
  /** Resolves when the gateway has exited. */
  stop(): Promise<void>;
}
