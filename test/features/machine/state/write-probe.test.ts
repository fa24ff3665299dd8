/** A dry run skips the rollback of a command only if that command has changed nothing (F8). */

import { types } from 'node:util';
import { expect, it } from 'vitest';

import { MachineState } from '../../../../src/features/machine/state/machine-state.ts';
import { sweep } from '../../../support/sweep.ts';
import {
  comparedStates,
  everyWriteIsUndone,
  randomPrograms,
  READS,
  unfaithfulProbeIsDistrusted,
} from './probe-scenarios.ts';

const CONTEXT = { index: 1, nowMs: 0, wallMs: 0 };

it('gives the outcomes and states of a plain rollback, for random commands', () => {
  const seedCount = sweep({ part: 20, whole: 2_000 });
  let savedCount = 0;
  for (let seed = 1; seed <= seedCount; seed++) savedCount += randomPrograms(seed);
  expect(savedCount).toBeGreaterThan(5 * seedCount);
});

it.each(Object.keys(READS))('needs no rollback after the read "%s"', (name) => {
  expect(comparedStates()({ steps: [name], end: 'throwResults' })).toBe(false);
});

it('undoes every write, also one that a proxy cannot see', () => everyWriteIsUndone());

it('stops probing a machine that has behaved differently on proxies', () =>
  unfaithfulProbeIsDistrusted());

it('leaves structuredClone as it was', () => {
  const before = structuredClone;
  comparedStates()({ steps: ['cloneThenWrite'], end: 'throw' });
  expect(structuredClone).toBe(before);
});

/** Each command sums 1,000 numbers, and throws if it is `true`. */
function scanningState() {
  const seen = { probeCount: 0, readCount: 0 };
  const state = new MachineState({
    name: 'scan/1',
    initial: () => Array.from({ length: 1_000 }, (_, at) => 1e12 + at),
    apply(numbers: number[], fails: boolean) {
      const isProbe = types.isProxy(numbers);
      if (isProbe) seen.probeCount += 1;
      for (let at = 0; at < 1_000; at++) if (numbers[at]! > 0 && isProbe) seen.readCount += 1;
      if (fails) throw new Error('no');
    },
  });
  return { state, seen };
}

it('gives no proxy to a machine that has never thrown, or to the state of a replica', () => {
  const { state, seen } = scanningState();
  state.attempt('false', CONTEXT);
  for (const command of ['true', 'true', 'false']) state.run(command, CONTEXT);
  expect(seen.probeCount).toBe(0);
});

it('probes long scans only for about the cost of one rollback after each rejection', () => {
  const { state, seen } = scanningState();
  state.attempt('true', CONTEXT);
  state.rollBack();
  expect(state.attempt('true', CONTEXT).needsRollback).toBe(false);
  seen.readCount = 0;
  for (let count = 0; count < 100; count++) state.attempt('false', CONTEXT);
  expect(seen.readCount).toBeLessThan(100 * 256 + state.checkpointLength / 8);
});
