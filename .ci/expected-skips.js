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
  { file: 'test/manual/demo.e2e.test.ts', name: 'has four steps', ...slowIn('e2e') },
  { file: 'test/lab/faults.e2e.test.ts', name: 'under load loses nothing', ...slowIn('e2e') },
  {
    file: 'test/core/node/node-deaths.e2e.test.ts',
    name: 'does not fit its heap',
    ...slowIn('e2e'),
  },
  { file: 'test/redis-clients/other-languages.e2e.test.js', ...slowIn('e2e') },
  {
    file: 'test/redis-clients/queue-counts.e2e.test.js',
    name: 'with a toolchain',
    ...slowIn('e2e'),
  },
  { file: 'test/redis-clients/outage.e2e.test.js', ...slowIn('e2e') },
  { file: 'test/redis-clients/timed-out-workers.e2e.test.js', ...slowIn('e2e') },
  {
    file: 'test/core/cluster/nodes.e2e.test.ts',
    name: 'was killed a moment ago',
    steps: ['portable'],
    reason: 'only the Linux adapter can see that a process is exiting',
  },
  {
    file: 'test/core/node/server.e2e.test.ts',
    name: 'a higher priority',
    steps: ['portable'],
    reason: 'only the Linux adapter sets the priorities of threads',
  },
  {
    file: 'test/core/cluster/shared-folder.e2e.test.ts',
    name: 'a network disk is rejected',
    steps: ['portable'],
    reason: 'only the Linux adapter recognises a network disk',
  },
];
