/** Connects a replica's clock to its ports. */

import type { ClockMessage } from '../wire/clock-codec.js';
import type { ReplicaOptions } from './replica-options.js';
import { LogClock } from './requests/log-clock.js';
import { Downtime } from './time/downtime.js';

export function buildLogClock(
  options: ReplicaOptions,
  connected: ReadonlySet<number>,
  acceptsRenewals: () => boolean,
): LogClock {
  const { pid, consensus, storage, stateMachine, versionOf, wallMs = () => 0, tickMs } = options;
  const { clock, logger } = options.ports;
  const send = (to: number, message: ClockMessage): void => options.handlers.onRelay(to, message);
  const shared = { pid, consensus, stateMachine, clock, send };
  const downtime =
    options.downtime &&
    new Downtime({ ...shared, ...options.downtime, storage, connected, versionOf, logger });
  return new LogClock({ ...shared, wallMs, tickMs, acceptsRenewals, downtime });
}
