/** What a failed assertion in an archiver stops. The bug bank shares these scenarios. */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';

import { assertRule } from '../../../../src/core/base/assert.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { ArchivedCluster } from '../../../../src/features/backup/archive/model/ports.ts';
import { atOnce } from '../../../../src/lab/simulator/archive/archive-world.ts';
import { until } from '../../../support/until.ts';
import { ArchivedWorld, restored } from './archived-world.ts';
import { Scenario } from './scenarios.ts';

const BUG = { rule: 'Y6', message: 'a bug (Y6)' };

function fail(): void {
  assertRule(false, 'Y6', 'a bug');
}

/** The assertion fails once, inside an error that the archiver would otherwise retry. */
export async function stopsWithoutRetry(): Promise<void> {
  const world = new ArchivedWorld();
  const objects = () =>
    readdirSync(world.directory).filter((name) => /\.(log|snapshot)$/.test(name));
  let before: string[] = [];
  const lastReports: unknown[] = [];
  let bug: 'absent' | 'due' | 'met' | 'retried' = 'absent';
  const cluster: ArchivedCluster = {
    ...world.cluster,
    readLog(fromIdx) {
      if (bug === 'met') bug = 'retried';
      if (bug !== 'due') return world.cluster.readLog(fromIdx);
      bug = 'met';
      before = objects();
      assert.throws(fail, BUG);
      throw new OmnikvError('OMNIKV_IO', 'a library has wrapped the error');
    },
    report(report, hasFailedAssertion) {
      if (hasFailedAssertion === true) lastReports.push([report.error, report.keepFromIdx]);
      return world.cluster.report(report);
    },
  };
  try {
    world.put('early', '1');
    const work = async (): Promise<void> => {
      world.put('late', '1');
      bug = 'due';
      await until(() => lastReports.length > 0 || bug === 'retried', 'the next step');
    };
    await assert.rejects(world.follow(work, { cluster }), BUG);
    assert.equal(bug, 'met');
    assert.deepEqual(objects(), before);
    const error = 'the archiver has stopped, because an internal check failed: a bug (Y6)';
    assert.deepEqual(lastReports, [[error, undefined]]);

    await world.follow();
    assert.deepEqual((await restored(world.directory)).state, world.state);
  } finally {
    world.dispose();
  }
}

/** Another loop of the archiver may be in the middle of its work when the assertion fails. */
export function stopsItsOtherLoops(): void {
  const scenario = new Scenario();
  scenario.start();
  scenario.write(2);
  const catalog = scenario.world.catalog();
  const [snapshot] = catalog.contents.snapshots;
  const before = new Map(scenario.store.objects);
  assert.throws(fail, BUG);
  assert.throws(() => atOnce(catalog.delete(snapshot!)), BUG);
  assert.throws(
    () => atOnce(catalog.put(snapshot!.name, (write) => write(new Uint8Array(1)))),
    BUG,
  );
  assert.deepEqual(scenario.store.objects, before);
}
