/** The tests in a virtual machine: `npm run test:vm`. The steps of a file build on each other. */

import { defineConfig } from 'vitest/config';

/** This only catches hangs. Emulation on a busy host is a hundred times slower than a real machine. */
const TIMEOUT_MS = 1_800_000;

export default defineConfig({
  test: {
    include: ['test/vm/*.vm.ts'],
    globalSetup: ['test/support/build-dist.ts'],
    maxWorkers: 1,
    bail: 1,
    reporters: ['verbose'],
    disableConsoleIntercept: true,
    testTimeout: TIMEOUT_MS,
    hookTimeout: TIMEOUT_MS,
  },
});
