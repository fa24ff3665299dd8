/**
 * The test projects, split by the resources that they use. Projects run one after another, so that
 * CPU-bound tests never starve a real cluster. test/README.md says where a test belongs.
 */

import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { defaultExclude, defineConfig } from 'vitest/config';

import { IS_LINUX } from './scripts/support/processes.js';
import { bugBankPlugin } from './test/bugbank/mutant-plugin.ts';
import { bindImports } from './test/support/bind-imports.ts';
import { SLOW_PURE, SLOW_SYSTEM } from './test/support/slow-files.ts';
import { SlowestFirst } from './test/support/slowest-first.ts';
import { IS_WHOLE_SWEEP } from './test/support/sweep.ts';

const SYSTEM = ['test/system/**/*.test.ts', 'test/**/*.system.test.{ts,js}'];
const E2E = ['test/e2e/**/*.test.ts', 'test/**/*.e2e.test.ts'];
const LONG = ['test/long/**/*.test.ts'];
/** These files run a second time, with the adapters for systems other than Linux. */
const PORTABLE = IS_WHOLE_SWEEP
  ? [
      'test/core/{cluster,base/platform}/**/*.system.test.ts',
      'test/system/server.test.ts',
      'test/e2e/{shared-folder,vanished}.test.ts',
    ]
  : [
      'test/core/cluster/{cli-lock,discard-cluster,nodes,pause,socket-directory}.system.test.ts',
      'test/system/server.test.ts',
    ];
/** This folder is a package of its own, which `npm ci` does not install. */
const REDIS_CLIENTS = 'test/redis-clients';

/** Real clusters spend much of their time waiting for disks and timers. */
const CLUSTER_WORKERS = 3;

/**
 * Most tests end before heavily optimized code has paid for its compilation, and the compiler's
 * threads take CPU time from the other workers.
 */
const LESS_INLINING = '--max-inlined-bytecode-size-cumulative=200';

const IN_PROCESS = {
  // By default vitest leaves one core idle, which is half of a two-core machine.
  maxWorkers: '100%',
  setupFiles: ['test/support/seed-properties.ts'],
  // The simulations allocate fast, and a larger young generation saves them collections.
  execArgv: [LESS_INLINING, '--max-semi-space-size=64', '--min-semi-space-size=64'],
  sequence: { groupOrder: 0 },
};

// With this variable, Node parses all root certificates at every start, which triples the time that
// an empty program takes. The tests start thousands of processes. Only `npm ci` leaves the machine,
// and its callers restore the variable from this copy.
process.env.NPM_EXTRA_CA_CERTS ??= process.env.NODE_EXTRA_CA_CERTS ?? '';
delete process.env.NODE_EXTRA_CA_CERTS;

// Tests compare real paths, and bind sockets in the temporary directory. On macOS, that directory is
// behind a symbolic link, and its path takes half of the length that a socket may have.
process.env.TMPDIR = realpathSync(IS_LINUX ? tmpdir() : '/tmp');

const globalSetup = ['test/support/build-dist.ts'];

const WITH_PROCESSES = {
  execArgv: [LESS_INLINING],
  globalSetup,
  maxWorkers: CLUSTER_WORKERS,
  sequence: { groupOrder: 1 },
};

export default defineConfig({
  plugins: [bugBankPlugin(import.meta.dirname), bindImports],
  // For the dashboard's page; tsconfig.page.json tells the compiler the same.
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  test: {
    exclude: [...defaultExclude, ...(IS_LINUX ? [] : ['test/core/base/platform/linux/**'])],
    // Some tests check what is written to standard output.
    disableConsoleIntercept: true,
    // These only catch hangs: a machine that is ten times slower must pass as well.
    testTimeout: IS_WHOLE_SWEEP ? 1_200_000 : 120_000,
    hookTimeout: 120_000,
    // Loading the modules again for each file would cost more than most files do, so tests must clean up.
    isolate: false,
    // Projects and later runs reuse compiled modules, which are stored in node_modules.
    fsModuleCache: true,
    sequence: { sequencer: SlowestFirst },
    setupFiles: ['test/support/compare-bytes.ts'],
    coverage: {
      provider: 'v8',
      include: ['src/{core,features,lab}/**/*.ts'],
      reporter: ['text-summary', 'json-summary', 'html'],
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'pure',
          include: ['test/**/*.test.{ts,js}'],
          exclude: [...SLOW_PURE, ...SYSTEM, ...E2E, ...LONG, `${REDIS_CLIENTS}/**`],
          ...IN_PROCESS,
        },
      },
      {
        extends: true,
        test: { name: 'slow', include: SLOW_PURE, exclude: [...SYSTEM, ...E2E], ...IN_PROCESS },
      },
      {
        extends: true,
        test: { name: 'system', include: SYSTEM, exclude: SLOW_SYSTEM, ...WITH_PROCESSES },
      },
      { extends: true, test: { name: 'slow-system', include: SLOW_SYSTEM, ...WITH_PROCESSES } },
      {
        extends: true,
        test: {
          name: 'e2e',
          include: E2E,
          execArgv: [LESS_INLINING],
          globalSetup,
          maxWorkers: CLUSTER_WORKERS,
          sequence: { groupOrder: 2 },
        },
      },
      {
        extends: true,
        test: {
          name: 'portable',
          include: PORTABLE,
          env: { OMNIKV_PLATFORM: 'portable' },
          globalSetup,
          maxWorkers: CLUSTER_WORKERS,
          sequence: { groupOrder: 3 },
        },
      },
      {
        extends: true,
        test: {
          name: 'redis-clients',
          include: [`${REDIS_CLIENTS}/*.test.js`],
          globalSetup,
          maxWorkers: 1,
          sequence: { groupOrder: 4 },
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: LONG,
          globalSetup,
          maxWorkers: 1,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
