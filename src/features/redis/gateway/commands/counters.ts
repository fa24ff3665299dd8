/** The counters of INFO that the leader keeps, because it executes the commands of all gateways. */

import type { HiddenCommand } from '../../engine/batch/hidden-command.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { CommandCounts } from '../../engine/statistics/command-counts.ts';
import { commandUnit } from '../model/units.ts';
import { briefly, optionalValue } from '../requests/optional.ts';
import type { ClientState } from './client-state.ts';

type Fields = Readonly<Record<string, string | number>>;

function ask<Value>(
  command: HiddenCommand<[], Value>,
  { gateway, db, user }: ClientState,
): Promise<Value | undefined> {
  const unit = commandUnit(command.encode([]), { protocol: 2, db, user });
  const request = optionalValue(command, gateway.batcher.readFor(unit));
  return briefly(gateway.cluster.ports.scheduler, request);
}

/** Adds the leader's counts of commands to those of the gateway. */
export async function readCommandFields(client: ClientState): Promise<Fields> {
  const counts = new CommandCounts();
  for (const { name, ...count } of (await ask(HIDDEN.callCounts, client)) ?? [])
    counts.add(name, { ...count, rejectedCalls: 0 });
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
  await ask(HIDDEN.resetCounts, client);
}
