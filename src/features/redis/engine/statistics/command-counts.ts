/** The figures of INFO commandstats. The leader and the gateway each count what they execute. */

export interface CommandCount {
  calls: number;
  durationMs: number;
  rejectedCalls: number;
  failedCalls: number;
}

export class CommandCounts {
  /** By the name of a command, or `command|subcommand`. The command table bounds the names. */
  readonly #byName = new Map<string, CommandCount>();

  /** The result stays valid after a reset. */
  of(name: string): CommandCount {
    let count = this.#byName.get(name);
    if (count === undefined) {
      count = { calls: 0, durationMs: 0, rejectedCalls: 0, failedCalls: 0 };
      this.#byName.set(name, count);
    }
    return count;
  }

  /** The commands that were called or rejected since the last reset. */
  used(): [string, CommandCount][] {
    return [...this.#byName].filter(([, { calls, rejectedCalls }]) => calls + rejectedCalls > 0);
  }

  reset(): void {
    for (const count of this.#byName.values()) {
      count.calls = count.durationMs = count.rejectedCalls = count.failedCalls = 0;
    }
  }

  add(name: string, added: CommandCount): void {
    const count = this.of(name);
    count.calls += added.calls;
    count.durationMs += added.durationMs;
    count.rejectedCalls += added.rejectedCalls;
    count.failedCalls += added.failedCalls;
  }
}
