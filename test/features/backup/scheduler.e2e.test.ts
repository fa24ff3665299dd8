/** examples/scheduler.mjs on three processes, from the built package. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';

import type { NodeStatus } from '../../../src/index.ts';
import { TypedProgram } from '../../support/typed-program.ts';
import { until } from '../../support/until.ts';

const directory = mkdtempSync(join(tmpdir(), 'omnikv-scheduler-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const spawnNode = (...words: string[]) => new TypedProgram('scheduler.mjs', words, directory);
const lose = (path: string): void => rmSync(join(directory, path), { recursive: true });

function startThree(cluster: string, ...source: string[]) {
  const start = (id: string) => spawnNode(cluster, id, ...source).ready();
  return Promise.all([start('1'), start('2'), start('3')]);
}

/** Waits until no job is open, and returns the finished ones. */
function doneOn(node: TypedProgram): Promise<string[]> {
  return until(async () => {
    const { open, done } = JSON.parse(await node.insist('jobs')) as Record<string, string[]>;
    return open!.length === 0 && done!.toSorted();
  }, 'all jobs are done');
}

it('the scheduler waits for jobs, and recovers from its last node and then from a backup', async () => {
  const [one, two, three] = await startThree('first');
  await one.insist('add a');
  await two.insist('add b');
  expect(await doneOn(three)).toEqual(['a', 'b']);
  await two.insist('lead 3');
  const status = JSON.parse(await three.insist('status')) as NodeStatus;
  expect(status.members.map(({ id }) => id)).toEqual([1, 2, 3]);
  expect(await two.insist('backup jobs.backup')).toContain('sizeBytes');

  // The survivor has acknowledged these jobs, and the crash interrupts the work on the last ones.
  for (const job of ['c', 'd', 'e']) await three.insist(`add ${job}`);
  await three.insist('jobs');
  await Promise.all([one.kill(), two.kill()]);
  for (const path of ['first/1', 'first/2']) lose(path);
  expect(await three.type('jobs')).toMatch(/^OMNIKV_/);
  await three.kill();

  const second = await startThree('second', 'first/3');
  await second[0].insist('add f');
  expect(await doneOn(second[1])).toEqual(['a', 'b', 'c', 'd', 'e', 'f']);
  await second[2].kill();
  const old = spawnNode('first', '3');
  expect(await old.exited).toEqual([1, null]);
  expect(old.errorText).toContain('belongs to another cluster');

  await Promise.all(second.map((node) => node.kill()));
  for (const path of ['first', 'second']) lose(path);
  const third = await startThree('third', 'jobs.backup');
  await third[2].insist('add g');
  expect(await doneOn(third[0])).toEqual(['a', 'b', 'g']);
  expect(await Promise.all(third.map((node) => node.end()))).toEqual(third.map(() => [0, null]));
});
