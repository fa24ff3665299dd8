/** Commands that were renamed or merged still work in existing scripts. */

import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.js';

const cluster = new TempCluster();
beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
});
beforeEach(async () => {
  await cluster.ok('heal');
  await cluster.ok('wait', '--for', 'synced');
});
afterAll(async () => await cluster.dispose());

/** Every command of 0.1.0, with those of its flags that have since been renamed or moved. */
const NAMES =
  `batch; bench; cas; chaos; check; config show; config validate; crash; cut; del; destroy;
  explain; get; heal; incr; init; isolate; leader; leader move; link; log show; log verify; logs; pause;
  put; recover; restart; resume; scan; scenario; shell; simulate; split; start; status; stop; top; verify;
  wait; why leader; why stuck`.split(/;\s+/);

it.each(NAMES)('%s is still a command', async (name) => {
  const { status, stdout } = await cluster.run([...name.split(' '), '--help']);
  expect(status).toBe(0);
  expect(stdout).toContain('USAGE\n  $ omnikv ');
});

it.each([
  ['config show 2', { nodes: [{ pid: 2 }] }],
  ['config validate', { files: [{ isValid: true }, { isValid: true }, { isValid: true }] }],
  ['leader --timeout 5s', { ballot: expect.stringContaining('@') as string }],
  ['log show 1 --from 0 --to 1', { nodes: [{ pid: 1 }] }],
  ['log verify 1,2', { nodes: [{ verdict: 'clean' }, { verdict: 'clean' }] }],
  ['status --watch --for 100ms', { ok: true }],
  ['why leader --timeout 5s', { hasQuorum: true, followCount: 3 }],
  ['why stuck --timeout 5s', { isStuck: false, areWritesRefused: false, stranded: [] }],
  // After these commands some nodes are cut off, and there is briefly no leader.
  ['isolate 1 2 --for 30s --reset', { changed: [1, 2, 3, 3].map((from) => ({ from })) }],
  ['split 1,2 / 3 --for 30s', { changed: [1, 2, 3, 3].map((from) => ({ from })) }],
  ['isolate leader', { ok: true }],
  ['scenario restore --for 1s --reset', { scenario: 'restore', roles: [], faults: [] }],
])('%s gives the same result as before', async (line, answer) => {
  const result = await cluster.run([...line.split(' '), '--json']);
  expect(result.status, result.stdout).toBe(0);
  expect(JSON.parse(result.stdout.trimEnd().split('\n').at(-1) ?? '')).toMatchObject(answer);
});
