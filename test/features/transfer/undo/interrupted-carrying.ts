/**
 * Carries jobs with the real client on a simulated cluster, disturbs the command at one step, and repeats it
 * (G95). The bug bank uses this too.
 */

import assert from 'node:assert/strict';

import { carryJobs, type Carried } from '../../../../src/features/transfer/undo/carry-jobs.ts';
import { keysOfState } from '../../../../src/features/transfer/undo/job-keys.ts';
import type { CarryingPlan } from '../../../../src/features/transfer/undo/plan-carrying.ts';
import { Cluster, HeldProcess, type Fault } from '../import/disturbed-cluster.ts';
import { addBullMq, planOf, sidekiqJob, stateOf } from './job-states.ts';

/** A `rival` is a second command, which does all the work while the first one is held. */
export const ENDINGS = ['killed', 'survives', 'rival'] as const;

export interface Scenario {
  readonly step: number;
  readonly fault: Fault;
  readonly ending: (typeof ENDINGS)[number];
}

const RESTORED = [...addBullMq('1', 'old'), ['LPUSH', 'queue:mail', sidekiqJob('old')]];
const BETWEEN_FLUSHES = [
  ...addBullMq('1', 'a'),
  ...addBullMq('2', 'b'),
  ['SET', 'bull:mail:id', '9'],
];
const BEFORE_EXCHANGE = [
  ...addBullMq('1', 'c'),
  ...addBullMq('invoice', 'd', { jobId: 'invoice' }),
  ...['e', 'f', 'g'].map((name) => ['LPUSH', 'queue:mail', sidekiqJob(name)]),
];

const ADD_IF_MISSING = `if redis.call('EXISTS', KEYS[1]) == 0 then
  redis.call('HSET', KEYS[1], 'name', 'again', 'addedBy', 'producer')
end`;

/** Returns false if the command has fewer steps, so that nothing was disturbed. */
export async function runScenario({ step, fault, ending }: Scenario): Promise<boolean> {
  const plan = await planOf(stateOf(RESTORED), stateOf(BETWEEN_FLUSHES), stateOf(BEFORE_EXCHANGE));
  const cluster = new Cluster(`${step} ${fault} ${ending}`);
  for (const command of RESTORED) await cluster.write(0, ...command);
  const first = new Command(cluster, plan, step);
  await cluster.until(() => first.process.isHeld || first.hasEnded);
  if (!first.process.isHeld) return false;
  // A request that has just been sent is at some point of its way after this.
  await cluster.pass(cluster.prng.fraction() * 2);
  if (ending === 'killed') first.process.life.end();
  // A producer adds the custom id again, perhaps just after the command has found it free.
  await cluster.write(0, 'EVAL', ADD_IF_MISSING, '1', 'bull:mail:invoice');
  if (ending === 'rival') await runToEnd(cluster, plan);
  await cluster.disturb(fault, () => first.process.release());
  await cluster.until(() => ending === 'killed' || first.hasEnded);
  if (ending !== 'killed' && fault === 'none') assert.ifError(first.error);
  const { jobs } = await runToEnd(cluster, plan);
  await cluster.pass(100);

  const keys = keysOfState({ store: cluster.store, nowMs: 0 }, 0);
  const waitingIn = async (key: string) =>
    (await keys.range(key, 'list', 0, -1)).map(({ value }) => value).reverse();
  const nameOf = async (id: string) => (await keys.fields(`bull:mail:${id}`, ['name']))[0];
  const ids = await waitingIn('bull:mail:wait');
  const isTaken = jobs.find(({ job }) => job.id === 'invoice')!.fate === 'idTaken';
  assert.deepEqual(await Promise.all(ids.map(nameOf)), [
    'old',
    'a',
    'b',
    'c',
    ...(isTaken ? [] : ['d']),
  ]);
  assert.deepEqual(
    await keys.fields('bull:mail:invoice', ['name', 'addedBy']),
    isTaken ? ['again', 'producer'] : ['d', undefined],
  );
  assert.deepEqual(
    await waitingIn('queue:mail'),
    ['old', 'e', 'f', 'g'].map((name) => sidekiqJob(name)),
  );
  const newIds = jobs.filter(({ job }) => job.hasCountedId).map(({ newId }) => newId);
  assert.deepEqual(newIds, ids.slice(1, 4), 'the reported ids are not those in the queue');
  assert(Number(newIds[0]) > 9, 'a new id is one that a producer has already been given');
  assert(Number(await keys.string('bull:mail:id')) >= Number(newIds.at(-1)));
  if (first.result !== undefined) assert.deepEqual(first.result.jobs, jobs);
  return true;
}

async function runToEnd(cluster: Cluster, plan: CarryingPlan): Promise<Carried> {
  const command = new Command(cluster, plan, Infinity);
  await cluster.until(() => command.hasEnded);
  assert.ifError(command.error);
  return command.result!;
}

class Command {
  readonly process: HeldProcess;
  hasEnded = false;
  result: Carried | undefined;
  error: unknown;

  constructor(cluster: Cluster, plan: CarryingPlan, heldStep: number) {
    this.process = new HeldProcess(cluster, heldStep);
    carryJobs(this.process.client, 'the undo', plan, { batchJobs: 2 })
      .then((result) => (this.result = result))
      .catch((error: unknown) => (this.error = error))
      .finally(() => {
        this.hasEnded = true;
        this.process.client.close();
      });
  }
}
