/**
 * The configuration at each position of the decided log, derived from its stop signs.
 *
 * The simulator computes this itself, without asking any node. If several stop signs end the same
 * configuration, the first one counts (H23).
 */

import type { Configuration, Membership } from '../../../core/base/membership.ts';
import { commandStopSigns } from '../../../core/store/wire/index.ts';

/** A configuration, and the index at which the next one takes over. */
export interface ConfigurationSpan {
  readonly configuration: Configuration;
  /** The index after the configuration's stop sign, or Infinity if there is none yet. */
  readonly endIdx: number;
}

export class ConfigurationHistory {
  readonly #decided: readonly Uint8Array[];
  readonly #all: Configuration[];
  #scannedIdx = 0;

  constructor(decided: readonly Uint8Array[], first: Membership) {
    this.#decided = decided;
    this.#all = [{ ...first, sinceIdx: 0, lastPid: Math.max(...first.members) }];
  }

  /** The newest configuration that the decided log has started. */
  get inForce(): Configuration {
    this.#scan();
    return this.#all.at(-1)!;
  }

  /** Returns undefined if no decided stop sign has started this configuration. */
  withId(configurationId: number): Configuration | undefined {
    this.#scan();
    return this.#all[configurationId - this.#all[0]!.configurationId];
  }

  at(idx: number): ConfigurationSpan {
    this.#scan();
    const place = this.#all.findLastIndex(({ sinceIdx }) => sinceIdx <= idx);
    return {
      configuration: this.#all[place]!,
      endIdx: this.#all[place + 1]?.sinceIdx ?? Infinity,
    };
  }

  #scan(): void {
    for (; this.#scannedIdx < this.#decided.length; this.#scannedIdx++) {
      const stopSign = commandStopSigns.of(this.#decided[this.#scannedIdx]!);
      if (stopSign?.ends !== this.#all.at(-1)!.configurationId) continue;
      this.#all.push({ ...stopSign.next, sinceIdx: this.#scannedIdx + 1 });
    }
  }
}
