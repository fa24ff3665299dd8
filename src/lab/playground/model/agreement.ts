import { countDisksWith, missingFrom, type Entry, type ServerState } from './state.ts';
import { entriesText } from './wording.ts';

/** Checks the servers against every decision so far, even one that a crash has since erased. */
export class Agreement {
  decided: readonly Entry[] = [];
  /** The first violation. A later step cannot undo it. */
  violation: string | undefined;

  check(servers: readonly ServerState[]): void {
    for (const { pid, log, decidedIdx } of servers) {
      const own = log.slice(0, decidedIdx);
      this.decided = [...this.decided, ...own.slice(this.decided.length)];
      const different = entriesText(missingFrom(this.decided, own));
      if (different === '') continue;
      this.violation ??= `Server ${pid} decided ${different} in place of an earlier decision.`;
    }
    const unsafe = this.decided.filter(
      (entry) => countDisksWith(entry, servers) <= servers.length / 2,
    );
    if (unsafe.length === 0) return;
    this.violation ??= `A server decided ${entriesText(unsafe)}, which no majority has on disk.`;
  }
}
