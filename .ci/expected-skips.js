/**
 * The tests that CI may skip, each with its reason. Any other skipped test fails the run, because it
 * usually means that a program is missing and that part of the product went untested.
 *
 * - `file`: the test file.
 * - `name`: a part of the test's full name. Without it, the row covers the whole file.
 * - `step`: the step of `.ci/run`, if the test must run in the other steps.
 */

const LONG_ONLY = 'it is slow, so only `npm run test:long` runs it';

export const EXPECTED_SKIPS = [
  {
    file: 'test/logic/redis-commands/scripting.system.test.ts',
    name: 'a running Redis',
    reason: LONG_ONLY,
  },
  { file: 'test/e2e/demo.test.ts', name: 'has four steps', reason: LONG_ONLY },
  { file: 'test/e2e/faults.test.ts', name: 'under load loses nothing', reason: LONG_ONLY },
  { file: 'test/e2e/node-deaths.test.ts', name: 'does not fit its heap', reason: LONG_ONLY },
  { file: 'test/redis-clients/other-languages.test.js', reason: LONG_ONLY },
  { file: 'test/redis-clients/outage.test.js', reason: LONG_ONLY },
  {
    file: 'test/management/cluster/nodes.system.test.ts',
    name: 'was killed a moment ago',
    step: 'portable',
    reason: 'only the Linux adapter can see that a process is exiting',
  },
  {
    file: 'test/system/server.test.ts',
    name: 'a higher priority',
    step: 'portable',
    reason: 'only the Linux adapter sets the priorities of threads',
  },
];
