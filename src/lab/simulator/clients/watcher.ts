/**
 * Watches keys with the real client, reads slowly, and now and then reopens its watch at its
 * cursor, the log index after the last event. Every change is compared with the decided log, and an
 * initial listing of the keys with the state at its index.
 */

import type { WatchEvent, WatchStream } from '../../../core/client/coordination/watch-stream.ts';
import { Watches } from '../../../core/client/coordination/watches.ts';
import type { OmnikvError } from '../../../core/base/errors.ts';
import type { KeyChange, KeySelector } from '../../../core/store/kv/model/change.ts';
import type { VersionedValue } from '../../../core/store/kv/model/value.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import type { Prng } from '../base/prng.ts';
import { isSelected, type CoordinationCheck } from '../invariants/coordination.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import type { MarkCounter } from '../base/marks.ts';
import type { Actor, ClientProcess } from './simulated-client.ts';

const SELECTORS: readonly KeySelector[] = [
  { key: '', isPrefix: true },
  { key: 'c/', isPrefix: true },
  { key: 'account/', isPrefix: true },
  { key: 'c/0', isPrefix: false },
];

type View = Map<string, VersionedValue>;

export interface WatcherOptions {
  readonly process: ClientProcess;
  readonly prng: Prng;
  readonly log: Pick<
    CoordinationCheck,
    'changes' | 'positionOf' | 'appliedIdx' | 'mayBeDisplacement'
  >;
  readonly marks: MarkCounter;
}

export class Watcher implements Actor {
  readonly #options: WatcherOptions;
  readonly #watches: Watches;
  readonly #selector: KeySelector;
  readonly #isFromState: boolean;
  readonly #meanPauseMs: number;
  readonly #view: View = new Map();
  #stream: WatchStream | undefined;
  /**
   * The position in `log.changes` of the next expected change. Undefined until the `synced` event,
   * which ends the initial listing of the current keys.
   */
  #position: number | undefined;
  #cursor: number | undefined;
  /** The entry of which the watch has omitted a key, and after which it must fail (W11). */
  #displacedIdx: number | undefined;
  #isEnding = false;

  constructor(options: WatcherOptions) {
    const { process, prng } = options;
    this.#options = options;
    this.#watches = new Watches(process.sender, process.ports);
    this.#selector = prng.pick(SELECTORS);
    this.#isFromState = prng.chance(0.6);
    this.#meanPauseMs = prng.pick([5, 50, 300]);
  }

  /** At the end of a run, the watch must have delivered every change. */
  get isIdle(): boolean {
    if (this.#stream === undefined) return true;
    if (this.#displacedIdx !== undefined) return false;
    return this.#isEnding && this.#position !== undefined && this.#expected() === undefined;
  }

  start(): void {
    this.#openAtPresent();
  }

  stopNew(): void {
    this.#isEnding = true;
  }

  #openAtPresent(): void {
    const { log } = this.#options;
    this.#cursor = this.#isFromState ? undefined : log.appliedIdx;
    this.#position = this.#isFromState ? undefined : log.changes.length;
    this.#open();
  }

  #open(): void {
    this.#displacedIdx = undefined;
    const request = {
      selector: this.#selector,
      since: this.#cursor,
      isFromState: this.#isFromState,
    };
    this.#stream = this.#watches.open(request, {
      started: () => undefined,
      events: (events) => {
        for (const event of events) this.#onEvent(event);
        this.#pause();
      },
      ended: (error) => this.#onEnded(error),
    });
  }

  #pause(): void {
    const { process, prng } = this.#options;
    process.ports.scheduler.after(this.#isEnding ? 0 : prng.exponential(this.#meanPauseMs), () => {
      if (prng.chance(0.9)) this.#stream?.resume();
      else {
        this.#stream?.stop();
        this.#repeatDisplacedEntry();
        if (!this.#isFromState && !this.#isEnding && prng.chance(0.5)) this.#rewind();
        this.#open();
      }
    });
  }

  /** The cursor stays before an entry that displaces a key, so its other changes come again. */
  #repeatDisplacedEntry(): void {
    const { log } = this.#options;
    if (this.#cursor === undefined || this.#position === undefined) return;
    const start = log.positionOf(this.#cursor);
    const entry = log.changes.slice(start, log.positionOf(this.#cursor + 1));
    if (entry.some((change) => log.mayBeDisplacement(change)))
      this.#position = Math.min(this.#position, start);
  }

  /**
   * Moves the cursor back, to test the start of the changes that a node retains, which a snapshot
   * may have moved.
   */
  #rewind(): void {
    const { log, prng } = this.#options;
    this.#cursor = prng.int(0, log.appliedIdx);
    this.#position = log.positionOf(this.#cursor);
  }

  #onEnded(error: OmnikvError | undefined): void {
    if (error === undefined) return;
    if (error.code === 'OMNIKV_HISTORY_GONE') this.#options.marks.hit('watch history gone');
    // A displaced key ends a watch too. The check of each response validates that cause (W11).
    else if (error.code !== 'OMNIKV_INVALID_KEY') throw error;
    this.#options.process.ports.scheduler.defer(() => this.#openAtPresent());
  }

  #onEvent(event: WatchEvent): void {
    if (event.type === 'reset') {
      this.#view.clear();
      this.#position = this.#cursor = undefined;
      return;
    }
    this.#cursor = event.next;
    if (event.type === 'synced') {
      this.#checkView(event.next);
      return;
    }
    const { key, version: index } = event;
    const change: KeyChange =
      event.type === 'put'
        ? { kind: 'put', index, key, value: event.value }
        : { kind: 'delete', index, key, isExpired: event.isExpired };
    applyChange(this.#view, change);
    if (this.#position === undefined) return;
    let expected = this.#expected();
    while (expected?.index === index && !areEntriesEqual(change, expected)) {
      if (!this.#options.log.mayBeDisplacement(expected)) break;
      this.#displacedIdx = index;
      this.#position += 1;
      expected = this.#expected();
    }
    if (event.next > (this.#displacedIdx ?? Infinity))
      throw new InvariantViolation(
        24,
        `a watch omitted a key at ${this.#displacedIdx}, and went on`,
      );
    if (!areEntriesEqual(change, expected)) {
      const what = expected === undefined ? 'none' : `that of ${expected.key} at ${expected.index}`;
      throw new InvariantViolation(
        24,
        `a watcher got a change of ${key} at ${index}, but ${what} was next`,
      );
    }
    this.#position += 1;
  }

  /** Skips the changes of other keys, and returns the next change that the watch must report. */
  #expected(): KeyChange | undefined {
    const { changes } = this.#options.log;
    let position = this.#position!;
    while (position < changes.length && !isSelected(this.#selector, changes[position]!.key))
      position += 1;
    this.#position = position;
    return changes[position];
  }

  #checkView(index: number): void {
    const { log, marks } = this.#options;
    this.#position = log.positionOf(index);
    const state: View = new Map();
    for (const change of log.changes.slice(0, this.#position)) {
      if (isSelected(this.#selector, change.key)) applyChange(state, change);
    }
    marks.hit('watch synced with the state');
    const isEqual = [...state].every(([key, found]) => areEntriesEqual(found, this.#view.get(key)));
    if (isEqual && state.size === this.#view.size) return;
    throw new InvariantViolation(24, `the view of a watcher is not the state at ${index}`);
  }
}

function applyChange(view: View, change: KeyChange): void {
  if (change.kind === 'delete') view.delete(change.key);
  else view.set(change.key, { value: change.value, version: change.index });
}
