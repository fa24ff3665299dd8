/** The test projects. A file's name selects its project; test/README.md says where a test belongs. */

import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { defaultExclude, defineConfig } from 'vitest/config';

import { IS_LINUX } from './scripts/support/processes.js';
import { bindImports } from './test/support/bind-imports.ts';
import { SlowestFirst } from './test/support/slowest-first.ts';
import { IS_WHOLE_SWEEP } from './test/support/sweep.ts';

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

const WITH_PROCESSES = {
  execArgv: [LESS_INLINING],
  globalSetup: ['test/support/build-dist.ts'],
  maxWorkers: CLUSTER_WORKERS,
  sequence: { groupOrder: 1 },
};

const LONG = 'test/long/**';

const named = (kind: string): string[] => [`test/**/*.${kind}.test.{ts,js}`];

export default defineConfig({
  plugins: [bindImports],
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
    // Node itself loads the bug bank's mutants.
    server: { deps: { external: [/\/test\/bugbank\/loader\.ts$/] } },
    sequence: { sequencer: SlowestFirst },
    setupFiles: ['test/support/compare-bytes.ts'],
    coverage: {
      provider: 'v8',
      include: ['src/{core,features,lab}/**/*.ts'],
      reporter: ['text-summary', 'json-summary', 'html'],
    },
    projects: [
      {
        name: 'pure',
        include: ['test/**/*.test.{ts,js}'],
        exclude: [...named('{slow,system,e2e}'), LONG],
        ...IN_PROCESS,
      },
      { name: 'slow', include: named('slow'), ...IN_PROCESS },
      { name: 'system', include: named('system'), ...WITH_PROCESSES },
      { name: 'e2e', include: named('e2e'), ...WITH_PROCESSES },
      {
        name: 'long',
        include: [`${LONG}/*.test.ts`],
        globalSetup: WITH_PROCESSES.globalSetup,
        maxWorkers: 1,
        sequence: { groupOrder: 2 },
      },
    ].map((test) => ({ extends: true, test })),
  },
});
