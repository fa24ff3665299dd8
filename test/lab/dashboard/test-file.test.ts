/** The dashboard exports its actions as a test that replays them. */

import { expect, it } from 'vitest';
import type { ActionRecord } from '../../../src/lab/dashboard/api-types.ts';
import { testFileOf } from '../../../src/lab/dashboard/test-file.ts';

function action(atMs: number, line: string, state: ActionRecord['state'] = 'done'): ActionRecord {
  return { id: atMs, atMs, words: line.split(' '), command: line, state, answer: undefined };
}

/** The lines between the writer and the end. */
function stepsOf(...actions: readonly ActionRecord[]): readonly string[] {
  const lines = testFileOf(actions, 5).split('\n');
  const steps = lines.slice(lines.indexOf('  })();') + 1, lines.indexOf('  await cluster.heal();'));
  return steps.filter((line) => line !== '').map((line) => line.trim());
}

it('each action keeps its original delay after the first one', () => {
  const steps = stepsOf(action(1_000, 'crash leader'), action(13_500, 'recover'));
  expect(steps).toEqual([
    'await at(0);',
    "await cluster.crash('leader');",
    'await at(12_500);',
    'await cluster.recover();',
  ]);
});

it.each([
  ['cut 1-3 2-3', "cluster.cut('1-3 2-3')"],
  ['cut 1-3 --for 5s', "omnikv('cut', '1-3', '--for', '5s')"],
  ['disk 2 --delay 300ms', "cluster.slowDisk('2', { delayMs: 300 })"],
  ['disk 2 --stall', "cluster.stallDisk('2')"],
  ['disk 2 --heal', "cluster.healDisk('2')"],
  ['leader move', 'cluster.moveLeader()'],
  ['leader move 2', "omnikv('leader', 'move', '2')"],
  ['scenario chained', "omnikv('scenario', 'chained')"],
  ['put key 5 --node 2', "kv.put('key', 5n)"],
  ['put --node 2 key 007', "kv.put('key', '007')"],
  ['put --node=2 --text -- --key 5', "kv.put('--key', '5')"],
  [`put it's "so"\\`, `kv.put('it\\'s', '"so"\\\\')`],
  ['put key 5 --node 2 --ttl 30s', "kv.put('key', 5n, { ttlMs: 30_000 })"],
  ['put key 5 --ttl 1m', "omnikv('put', 'key', '5', '--ttl', '1m')"],
  ['get key --node 2', "kv.get('key')"],
])('omnikv %s is %s', (line, call) => {
  expect(stepsOf(action(1, line))).toEqual(['await at(0);', `await ${call};`]);
});

it('failed and unfinished actions are omitted', () => {
  expect(stepsOf(action(1, 'crash 9', 'failed'), action(2, 'heal', 'running'))).toEqual([]);
  expect(testFileOf([], 3)).toContain('startCluster({ nodes: 3, record: true })');
});
