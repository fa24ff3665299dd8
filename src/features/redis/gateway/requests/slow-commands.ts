/** Sends the slow ones among the gateway's own commands to the leader's slow log. */

import type { Clock } from '../../../../core/base/platform/ports/index.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { STORED_SETTINGS } from '../../engine/model/stored-settings.ts';
import { shortenCommand } from '../../engine/statistics/slow-log.ts';
import type { Caller } from '../model/connection.ts';
import { commandUnit } from '../model/units.ts';
import type { Batcher } from './batcher.ts';
import { optionalValue } from './optional.ts';

/** After this long, any command is sent, because the leader's reply has the current threshold. */
const REFRESH_MS = 10_000;
const MAX_PENDING = 256;

export class SlowCommands {
  readonly clock: Clock;
  readonly batcher: Batcher;
  thresholdMs = STORED_SETTINGS.slowerThanMs.valueFrom();
  #sentAtMs: number;
  #pendingCount = 0;

  constructor(clock: Clock, batcher: Batcher) {
    this.clock = clock;
    this.batcher = batcher;
    this.#sentAtMs = clock.nowMs();
  }

  note(caller: Caller, args: Arguments, durationMs: number): void {
    const nowMs = this.clock.nowMs();
    const isDue = durationMs >= this.thresholdMs || nowMs - this.#sentAtMs >= REFRESH_MS;
    if (!isDue || this.#pendingCount >= MAX_PENDING) return;
    this.#sentAtMs = nowMs;
    this.#pendingCount++;
    const micros = Math.round(durationMs * 1_000);
    const unit = commandUnit(HIDDEN.logSlow.encode([micros, ...shortenCommand(args)]), caller);
    void optionalValue(HIDDEN.logSlow, this.batcher.execute(unit, true)).then((stored) => {
      this.#pendingCount--;
      if (stored !== undefined)
        this.thresholdMs = STORED_SETTINGS.slowerThanMs.valueFrom(stored ?? undefined);
    });
  }
}
