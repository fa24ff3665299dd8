/** The leader turns absolute deadlines into TTLs by its own clock, so a copy of keys must use that clock too. */

import type { Client, SendOptions } from '../../../core/client/index.ts';
import { clusterExchange } from './cluster-exchange.ts';
import { readTime, RejectionError } from './exchange.ts';

/** Returns a Unix time in whole milliseconds. */
export type WallClock = () => number;

/**
 * The result lags by the time that the reply took, so it calls no key expired too early. It is this
 * host's clock if the leader rejects the command.
 */
export async function readLeaderClock(
  client: Pick<Client, 'send'>,
  options: SendOptions,
): Promise<WallClock> {
  try {
    const leaderMs = await readTime(clusterExchange(client, options));
    const readAtMs = performance.now();
    return () => leaderMs + Math.floor(performance.now() - readAtMs);
  } catch (error) {
    if ((error as Error).cause instanceof RejectionError) return Date.now;
    throw error;
  }
}
