/** The counters of INFO that the leader keeps, because it executes the commands of all gateways. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import {
  CALL_COUNTS,
  LOOKUP_COUNTS,
  RESET_COUNTS,
} from '../../../logic/redis-commands/commands/statistics.js';
import { CommandCounts } from '../../../logic/redis-commands/statistics/command-counts.js';
import { commandUnit } from '../model/units.js';
import { briefly, bulkOf, optionalReply } from '../requests/optional.js';
import type { ClientState } from './client-state.js';

type Fields = Readonly<Record<string, string | number>>;

function ask(name: string, { gateway, db, user }: ClientState): Promise<ByteString | undefined> {
  const unit = commandUnit([name], { protocol: 2, db, user });
  const request = optionalReply(gateway.batcher.readFor(unit, () => true));
  return briefly(gateway.cluster.ports.scheduler, request);
}

/** Resolves to no fields if the leader does not answer in time. */
export async function readLookupFields(client: ClientState): Promise<Fields> {
  const [hits, misses, expired] = (await ask(LOOKUP_COUNTS, client))?.match(/(?<=:)\d+/g) ?? [];
  if (hits === undefined || misses === undefined || expired === undefined) return {};
  return { expired_keys: expired, keyspace_hits: hits, keyspace_misses: misses };
}

/** Adds the leader's counts of commands to those of the gateway. */
export async function readCommandFields(client: ClientState): Promise<Fields> {
  const counts = new CommandCounts();
  const lines = bulkOf(await ask(CALL_COUNTS, client)) ?? '';
  for (const [, name, calls, micros, failures] of lines.matchAll(/(\S+) (\d+) (\d+) (\d+)\n/g)) {
    const durationMs = Number(micros) / 1_000;
    counts.add(name!, {
      calls: Number(calls),
      durationMs,
      rejectedCalls: 0,
      failedCalls: Number(failures),
    });
  }
  for (const [name, count] of client.gateway.calls.used()) counts.add(name, count);
  return Object.fromEntries(
    counts.used().map(([name, { calls, durationMs, rejectedCalls, failedCalls }]) => {
      const micros = Math.round(durationMs * 1_000);
      const time = `usec=${micros},usec_per_call=${(calls === 0 ? 0 : micros / calls).toFixed(2)}`;
      const errors = `rejected_calls=${rejectedCalls},failed_calls=${failedCalls}`;
      return [`cmdstat_${name}`, `calls=${calls},${time},${errors}`];
    }),
  );
}

/** Resets the counters of this gateway, and those of the leader if it answers. */
export async function resetCounters(client: ClientState): Promise<void> {
  client.gateway.totals.reset();
  client.gateway.calls.reset();
  await ask(RESET_COUNTS, client);
}
