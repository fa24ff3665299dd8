/** The clusters that can accept writes beside this one, for as long as a node keeps meeting them (N64). */

import type { Clock, Logger } from '../../../core/base/platform/ports/index.ts';
import type { Rival, Sibling } from '../../../core/store/wire/node-conditions.ts';

export class Rivals<Met extends Rival | Sibling = Rival> {
  readonly #options: { readonly keptMs: number; readonly clock: Clock; readonly logger: Logger };
  readonly #byClusterId = new Map<string, { readonly rival: Met; readonly metAtMs: number }>();

  /** A rival that has not been met for `keptMs` counts as stopped. */
  constructor(
    keptMs: number,
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  ) {
    this.#options = { keptMs, clock, logger };
  }

  list(): readonly Met[] {
    const { keptMs, clock } = this.#options;
    for (const [clusterId, { metAtMs }] of this.#byClusterId)
      if (clock.nowMs() - metAtMs >= keptMs) this.#byClusterId.delete(clusterId);
    return Array.from(this.#byClusterId.values(), ({ rival }) => rival);
  }

  meet(rival: Met): void {
    const { clock, logger } = this.#options;
    const { relation, clusterId, address } = rival;
    if (!this.list().some((each) => each.clusterId === clusterId))
      logger.error('two-clusters', { [relation]: clusterId, address });
    this.#byClusterId.set(clusterId, { rival, metAtMs: clock.nowMs() });
  }
}
