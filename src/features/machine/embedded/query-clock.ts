/** Gives a query its context: the index of the last command, and the leader's time. */

import type { LogTime } from '../../../core/store/kv/application.ts';
import type { MachineApplication } from '../state/application/machine-application.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { notFinished } from './calls.ts';
import type { QueryContext } from './replicated-node.ts';

export class QueryClock {
  /** Whether the last query has read a time, so that its value can change without a command. */
  wasRead = false;
  readonly #application: MachineApplication;
  readonly #leaderTime: LogTime | undefined;
  readonly #receivedAtMs = nodeClock.nowMs();

  /** `leaderTime` has just arrived. It is undefined below feature level 10. */
  constructor(application: MachineApplication, leaderTime: LogTime | undefined) {
    this.#application = application;
    this.#leaderTime = leaderTime;
  }

  /** Has only times that the leader has reported or logged. */
  get confirmed(): QueryContext {
    return this.#contextAfter(0);
  }

  /** Adds the time that has passed here. The log's clock may have stood still meanwhile. */
  get estimated(): QueryContext {
    return this.#contextAfter(Math.floor(nodeClock.nowMs() - this.#receivedAtMs));
  }

  #contextAfter(passedMs: number): QueryContext {
    const { effectsRange, time: logged } = this.#application;
    const unavailable = (): never => {
      throw notFinished('the context of a query');
    };
    const timeOf = (clock: keyof LogTime): number => {
      this.wasRead = true;
      const reported = this.#leaderTime?.[clock] ?? (effectsRange ? -Infinity : unavailable());
      return Math.max(reported + passedMs, logged[clock]);
    };
    this.wasRead = false;
    return {
      get index() {
        return effectsRange?.lastIdx ?? unavailable();
      },
      get nowMs() {
        return timeOf('nowMs');
      },
      get wallMs() {
        return timeOf('wallMs');
      },
    };
  }
}
