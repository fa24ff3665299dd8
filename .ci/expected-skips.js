/**
 * The tests that a step may skip because another step runs them. Any other skipped test fails CI and
 * the release check, because it usually means that a program is missing.
 *
 * - `file`: the test file.
 * - `name`: a part of the test's full name. Without it, the row covers the whole file.
 * - `steps`: the steps of `.ci/run`, or the parts of `npm run test:release`, that skip it.
 */

const slowIn = (...steps) => ({ steps, reason: 'it is slow, so only a whole sweep runs it' });

export const EXPECTED_SKIPS = [
  {
    file: 'test/features/redis/engine/scripting.system.test.ts',
    name: 'a running Redis',
    ...slowIn('test'),
  },
  { file: 'test/e2e/demo.test.ts', name: 'has four steps', ...slowIn('e2e') },
  { file: 'test/e2e/faults.test.ts', name: 'under load loses nothing', ...slowIn('e2e') },
  { file: 'test/e2e/node-deaths.test.ts', name: 'does not fit its heap', ...slowIn('e2e') },
  { file: 'test/redis-clients/other-languages.test.js', ...slowIn('redis-clients') },
  {
    file: 'test/redis-clients/queue-counts.test.js',
    name: 'with a toolchain',
    ...slowIn('redis-clients'),
  },
  { file: 'test/redis-clients/outage.test.js', ...slowIn('redis-clients') },
  { file: 'test/redis-clients/timed-out-workers.test.js', ...slowIn('redis-clients') },
  {
    file: 'test/core/cluster/nodes.system.test.ts',
    name: 'was killed a moment ago',
    steps: ['portable'],
    reason: 'only the Linux adapter can see that a process is exiting',
  },
  {
    file: 'test/system/server.test.ts',
    name: 'a higher priority',
    steps: ['portable'],
    reason: 'only the Linux adapter sets the priorities of threads',
  },
  {
    file: 'test/e2e/shared-folder.test.ts',
    name: 'a network disk is rejected',
    steps: ['portable'],
    reason: 'only the Linux adapter recognises a network disk',
  },
];
