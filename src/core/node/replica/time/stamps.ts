/**
 * Puts the leader's Unix time in front of its writes, so that an archive can find the state of any
 * moment (Y1). A stamp ends no key: only clock entries advance the time by which keys expire.
 *
 * A log has no stamps until an archive first asks for it. From then on every leader stamps, so the
 * entries that an archive fetches after a pause have their times too.
 */

import { INHERITED_STAMP_MS } from '../../../store/kv/archive-state.ts';
import { encodeCommand } from '../../../store/kv/operations/command-codec.ts';
import { STAMP_INTERVAL_MS } from '../../../base/limits.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { StateMachine } from '../ports/state-machine.ts';

export interface StampsOptions {
  readonly consensus: Pick<Consensus, 'appendNow' | 'canReplicateMore'>;
  readonly stateMachine: Pick<StateMachine, 'stampMs'>;
  readonly wallMs: () => number;
}

export class Stamps {
  readonly #options: StampsOptions;
  /** The time in the last stamp that this node has appended. */
  #last = -Infinity;
  #prepared = this.#last;

  constructor(options: StampsOptions) {
    this.#options = options;
  }

  get hasBegun(): boolean {
    return this.#options.stateMachine.stampMs > INHERITED_STAMP_MS;
  }

  /**
   * Returns the entries that must precede a write that is appended now: one stamp or none. The
   * caller reports with `appended` that they have entered the log.
   */
  prepare(): Uint8Array[] {
    return this.hasBegun ? this.#next() : [];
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
    const { wallMs } = this.#options;
    const readMs = Math.max(Math.floor(wallMs()), INHERITED_STAMP_MS + 1);
    this.#prepared = this.#last;
    if (intervalOf(readMs) === intervalOf(this.#last)) return [];
    // A stamp may be lower than the last one, so that a clock that was ahead hides no later time.
    this.#prepared = readMs;
    return [encodeCommand({ kind: 'stamp', wallMs: readMs })];
  }
}

/** Intervals are aligned to whole seconds, so a write never has the stamp of an earlier second. */
function intervalOf(wallMs: number): number {
  return Math.floor(wallMs / STAMP_INTERVAL_MS);
}
