/**
 * Runs `replaceKeys` with the real client on a simulated cluster, disturbs it at one step, and repeats it
 * (G78, G79). The simulator checks its own invariants meanwhile. The bug bank uses this too.
 */

import assert from 'node:assert/strict';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { stagingOf } from '../../../../src/core/store/kv/redis/replacement.ts';
import type { ImportData } from '../../../../src/features/transfer/import/import-data.ts';
import {
  replaceKeys,
  type ReplaceStep,
} from '../../../../src/features/transfer/import/replace-keys.ts';
import { readAppliedIdx, type KeyPiece } from '../../../../src/features/redis/key-readers/index.ts';
import { Cluster, DEADLINE_MS, HeldProcess, type Fault } from './disturbed-cluster.ts';

export const ENDINGS = ['killed', 'interrupted', 'survives'] as const;

export interface Scenario {
  /** The steps are before and after each request is sent, before its reply, and around each callback. */
  readonly step: number;
  readonly fault: Fault;
  readonly ending: (typeof ENDINGS)[number];
}

const WHOLE = { db: 0, part: 0, isLast: true, ttlMs: undefined };
const KEYS: readonly KeyPiece[] = [
  { ...WHOLE, key: 'jobs', content: { type: 'list', value: ['source'] } },
  { ...WHOLE, key: 'marker', content: { type: 'string', value: 'source' } },
];
const SOURCE: ImportData = {
  format: 'test',
  scope: { databases: [0], prefix: '', isNativeOnly: false },
  isStore: true,
  keyCount: KEYS.length,
  work: KEYS.length,
  duplicateCount: 0,
  obstacleCount: 0,
  libraries: [],
  read: () => [KEYS],
  keys: () => KEYS,
  skippedKeys: () => [],
  close: () => undefined,
};

/** Returns false if the command has fewer steps, so that nothing was disturbed. */
export async function runScenario({ step, fault, ending }: Scenario): Promise<boolean> {
  const cluster = new Cluster(`${step} ${fault} ${ending}`);
  await cluster.push();
  const first = new Command(cluster, step);
  await cluster.until(() => first.process.isHeld || first.hasEnded);
  if (!first.process.isHeld) return false;
  const { phase } = first;
  // A request that has just been sent is at some point of its way after this.
  await cluster.pass(cluster.prng.fraction() * 2);
  if (ending === 'killed') first.process.life.end();
  else if (ending === 'interrupted') first.abort.abort();
  await cluster.disturb(fault, () => first.process.release());
  await cluster.until(() => ending === 'killed' || first.hasEnded);
  await cluster.push();
  await cluster.pass(100);

  const { isReplaced } = cluster;
  const { error } = first;
  const saysUnchanged = error?.message.startsWith('nothing was replaced') === true;
  if (saysUnchanged) assert(!isReplaced, `the keys were replaced, but: ${error.message}`);
  if (error?.code === 'OMNIKV_PARTLY_DONE' || (first.hasEnded && error === undefined))
    assert(isReplaced, 'the command claims an exchange that has not happened');
  if (ending === 'survives' && fault !== 'outage' && phase !== undefined && phase !== 'waiting')
    assert(!saysUnchanged, `the staged keys were discarded: ${error?.message}`);

  // After the last step, a repeat is a new replacement, which saves the writes since the first one.
  const wasComplete = isReplaced && cluster.status === undefined;
  const repeat = new Command(cluster, Infinity);
  await cluster.until(() => repeat.hasEnded);
  assert.ifError(repeat.error);
  await cluster.push();
  assert.equal(cluster.status, undefined);
  assert(cluster.isReplaced);
  assert.equal(cluster.files.size, wasComplete ? 2 : 1);
  const everywhere = [...cluster.files.values(), cluster.jobsIn(0)].flat();
  const written = everywhere.filter((job) => job !== 'source');
  assert.deepEqual(written, cluster.acknowledged, 'an acknowledged write is lost or doubled');
  return true;
}

/** One run of the command, as a process of its own. */
class Command {
  readonly process: HeldProcess;
  readonly abort = new AbortController();
  hasEnded = false;
  error: OmnikvError | undefined;
  phase: ReplaceStep | undefined;

  constructor(cluster: Cluster, heldStep: number) {
    this.process = new HeldProcess(cluster, heldStep);
    const { client, life } = this.process;
    const { signal } = this.abort;
    const step = () => new Promise<void>((resolve) => this.process.step(resolve));
    replaceKeys({
      client,
      deadlineMs: DEADLINE_MS,
      scheduler: life,
      id: `run ${cluster.processCount}`,
      command: 'the same',
      isRepeatable: true,
      interruption: {
        signal,
        error: (message) =>
          signal.aborted ? new OmnikvError('OMNIKV_INTERRUPTED', message) : undefined,
      },
      open: () => step().then(() => SOURCE),
      confirm: () => step().then(() => true),
      save: async (id) => {
        // The node that has answered may be dead by now, and its followers may lack the exchange.
        while ((await readAppliedIdx(client, { signal })) > cluster.appliedIdx) continue;
        cluster.files.set(id, cluster.jobsIn(stagingOf(0)));
        await step();
      },
      saveAdvice: () => 'omnikv replaced',
      step: (phase, work) => {
        this.phase = phase;
        return work();
      },
      report: () => undefined,
    })
      .catch((error: unknown) => (this.error = error as OmnikvError))
      .finally(() => {
        this.hasEnded = true;
        client.close();
      });
  }
}

/** Runs the scenario at every `stride`-th step of the command, and returns how many runs that were. */
export async function runAtEachStep(
  scenario: Omit<Scenario, 'step'>,
  { first = 0, stride = 1 } = {},
): Promise<number> {
  for (let step = first, count = 0; ; step += stride, count++) {
    const isDisturbed = await runScenario({ ...scenario, step }).catch((cause: unknown) => {
      throw new Error(`at step ${step}: ${String(cause)}`, { cause });
    });
    if (!isDisturbed) return count;
  }
}
