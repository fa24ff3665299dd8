/** The figures of INFO commandstats. The leader and the gateway each count what they execute. */

export interface CommandCount {
  calls: number;
  durationMs: number;
  rejectedCalls: number;
  failedCalls: number;
}

export class CommandCounts {
  /** By the name of a command, or `command|subcommand`. The command table bounds the names. */
  readonly byName = new Map<string, CommandCount>();

  of(name: string): CommandCount {
    let count = this.byName.get(name);
    if (count === undefined) {
      count = { calls: 0, durationMs: 0, rejectedCalls: 0, failedCalls: 0 };
      this.byName.set(name, count);
    }
    return count;
  }

  add(name: string, added: CommandCount): void {
    const count = this.of(name);
    count.calls += added.calls;
    count.durationMs += added.durationMs;
    count.rejectedCalls += added.rejectedCalls;
    count.failedCalls += added.failedCalls;
  }
}
