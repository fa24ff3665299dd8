/** Runs Redis commands at a cluster's leader, without a gateway. */

import { answerOf } from '../engine/batch/answers.ts';
import { Client } from '../../../core/client/client.ts';
import type { SendOptions } from '../../../core/client/index.ts';
import { LargeBatches, readWhole } from '../client/large-batches.ts';
import { encodeBatch, ownUnit, type Unit } from '../engine/batch/batch.ts';
import { decodeResults } from '../engine/batch/results.ts';
import { FIRST_HASH_CURSOR } from '../engine/execution/redis-overlay.ts';
import type { Arguments } from '../engine/model/command.ts';
import type { Answer, Exchange } from './exchange.ts';

type Sender = Pick<Client, 'send'>;

/** Several commands form one transaction. */
export function unitOf(db: number, commands: readonly Arguments[], isUnlisted = false): Unit {
  return { ...ownUnit(commands), db, isUnlisted };
}

/** The cursor at which a cluster's SCAN begins if it is to skip the native keys. */
export function firstRedisCursor(db: number): number {
  return db === 0 ? FIRST_HASH_CURSOR : 0;
}

/** The reads are linearizable, but not one atomic step. */
export function clusterExchange(client: Sender, options: SendOptions): Exchange {
  return async (db, commands) => {
    // These reads would distort the application's counts of commands, hits and misses.
    const units = commands.map((args) => unitOf(db, [args], true));
    return await runAll(units, (batch) => readWhole(client, batch, options));
  };
}

/** Returns an index that is beyond every write that the cluster has acknowledged so far. */
export async function readAppliedIdx(client: Sender, options: SendOptions): Promise<number> {
  const batch = encodeBatch([unitOf(0, [['DBSIZE']], true)]);
  return decodeResults(await readWhole(client, batch, options)).sinceIdx;
}

/** Runs the units in order, each exactly once. A unit that fails does not stop the later ones. */
export async function runWrites(
  { sender }: Pick<Client, 'sender'>,
  units: readonly Unit[],
  options: SendOptions,
): Promise<readonly Answer[]> {
  const client = new Client(new LargeBatches(sender, Math.random));
  return await runAll(units, async (batch) => {
    return (await client.send({ kind: 'redis', batch }, options)).results;
  });
}

/** The leader may answer only the first units of a batch. The others had no effect. */
async function runAll(
  units: readonly Unit[],
  send: (batch: Uint8Array) => Promise<Uint8Array>,
): Promise<readonly Answer[]> {
  const answers: Answer[] = [];
  while (answers.length < units.length) {
    const { results } = decodeResults(await send(encodeBatch(units.slice(answers.length))));
    for (const result of results) answers.push(answerOf(result));
  }
  return answers;
}
