/**
 * Puts the leader's Unix time in front of its writes, so that an archive can find the state of any
 * moment (Y1). A stamp ends no key: only clock entries advance the time by which keys expire.
 *
 * A log has no stamps until an archive first asks for it. From then on every leader stamps, so the
 * entries that an archive fetches after a pause have their times too.
 */

import { encodeCommand } from '../../../logic/kv/operations/command-codec.js';
import { STAMP_INTERVAL_MS } from '../../../base/limits.js';
import type { Consensus } from '../ports/consensus.js';
import type { StateMachine } from '../ports/state-machine.js';

export interface StampsOptions {
  readonly consensus: Pick<Consensus, 'appendNow' | 'canReplicateMore'>;
  readonly stateMachine: Pick<StateMachine, 'stampMs'>;
  readonly wallMs: () => number;
}

export class Stamps {
  readonly #options: StampsOptions;
  /** The wall clock when this node last appended a stamp, and the time in that stamp. */
  #last = { readMs: -Infinity, stampMs: 1 };
  #prepared = this.#last;

  constructor(options: StampsOptions) {
    this.#options = options;
  }

  /**
   * Returns the entries that must precede a write that is appended now: one stamp or none. The
   * caller reports with `appended` that they have entered the log.
   */
  prepare(): Uint8Array[] {
    return this.#options.stateMachine.stampMs === 0 ? [] : this.#next();
  }

  appended(): void {
    this.#last = this.#prepared;
  }

  /** Appends a stamp if one is due, and if the log has capacity for the writes that follow it. */
  beforeWrites(): void {
    if (this.#options.consensus.canReplicateMore) this.#append(this.prepare());
  }

  /** Appends the first stamp of the log, whose feature level must allow it. */
  begin(): void {
    this.#append(this.#next());
  }

  #append(entries: readonly Uint8Array[]): void {
    if (entries.length > 0 && this.#options.consensus.appendNow(entries)) this.appended();
  }

  #next(): Uint8Array[] {
    const { stateMachine, wallMs } = this.#options;
    const readMs = Math.floor(wallMs());
    this.#prepared = this.#last;
    if (intervalOf(readMs) === intervalOf(this.#last.readMs)) return [];
    // This host's clock may have been set back, or be behind that of the previous leader.
    const stampMs = Math.max(readMs, this.#last.stampMs, stateMachine.stampMs);
    this.#prepared = { readMs, stampMs };
    return [encodeCommand({ kind: 'stamp', wallMs: stampMs })];
  }
}

/** Intervals are aligned to whole seconds, so a write never has the stamp of an earlier second. */
function intervalOf(wallMs: number): number {
  return Math.floor(wallMs / STAMP_INTERVAL_MS);
}
