/** What each load may suffer between two counts. By default it loses nothing, repeats nothing and never exits. */
export interface Allowance {
  /** A job or session that was acknowledged in this time may be lost, and a job that ran in it may run again. */
  readonly rollback?: { readonly fromMs: number; readonly toMs: number };
  /** Further jobs that may never run, by library. */
  readonly lost?: Readonly<Record<string, number>>;
  /** Further runs of jobs that have already run. */
  readonly repeated?: number;
  readonly exits?: number;
  /** Writes that were not acknowledged. Default: any number. */
  readonly failed?: number;
  /** The longest time without a new job or a run. Default: any time. */
  readonly pauseSeconds?: number;
  /** How long a job may run after newer ones before it counts as lost. Default: 90 s. */
  readonly stalledMs?: number;
}

/** The running programs of load/run.sh. */
export interface Load {
  /** Returns all output so far, with an ISO time in front of each line. */
  readLog(): string | Promise<string>;
  /** Writes the number to the programs' COUNT_FILE. */
  release(count: number): unknown;
  readonly pollMs?: number;
}

export const IN_FLIGHT: number;
export function afterRestore(securedAtMs: number, lostAtMs: number): Allowance;

export class JobCounter {
  /** `names` are the arguments of run.sh. */
  constructor(names: readonly string[], load: Load);
  /** Waits until all loads work and have a backlog. Exits, failures and pauses count from then on. */
  begin(): Promise<this>;
  /** Waits until each load has run a job that was added after this call, and has held back some more. */
  untilWorking(): Promise<void>;
  /**
   * Releases the backlog, reads all sessions, and rejects if the time since the last count has cost more than
   * the allowance. Returns the counts as text, once there is a new backlog.
   */
  check(allowance?: Allowance): Promise<string>;
  /** Empties the store, and rejects unless the count then fails for every load. No check can pass afterwards. */
  checkControl(emptyStore: () => Promise<unknown>): Promise<string>;
}
