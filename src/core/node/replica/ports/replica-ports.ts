import type { Clock, Logger, Scheduler } from '../../../base/platform/ports/index.ts';

/** The services that a replica needs from its host process or from the simulator. */
export interface ReplicaPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}
