/** The version of Redis that a gateway reports. Clients choose their commands by it. */

import type { Scheduler } from '../../../io/platform/ports/index.js';
import { HIDDEN } from '../../../logic/redis-commands/batch/hidden-commands.js';
import { commandUnit, GATEWAY } from '../model/units.js';
import type { Batcher } from './batcher.js';
import { briefly, optionalValue } from './optional.js';

export class RedisVersion {
  /** Whether a leader has confirmed that every node has the commands of 7.4. */
  isUpgraded = false;
  /** Callers share a request and its timeout, so an outage delays few of them. */
  #asking: Promise<void> | undefined;

  constructor(
    readonly scheduler: Scheduler,
    readonly batcher: Batcher,
  ) {}

  async read(): Promise<string> {
    if (!this.isUpgraded) await (this.#asking ??= briefly(this.scheduler, this.#ask()));
    return this.isUpgraded ? '7.4.0' : '7.2.0';
  }

  async #ask(): Promise<void> {
    const request = this.batcher.execute(commandUnit(HIDDEN.isUpgraded.encode([]), GATEWAY), true);
    this.isUpgraded = (await optionalValue(HIDDEN.isUpgraded, request)) === true;
    this.#asking = undefined;
  }
}
