/**
 * Opens many more of the states that a power cut can leave than the tests do. Vitest gets the options.
 *
 * npm run soak -- crash
 */

import { execa } from 'execa';

import { inRoot } from '../build/files.js';

const env = { OMNIKV_CRASH_STATES: 'many' };
const run = execa({ cwd: inRoot(), env, preferLocal: true, stdio: 'inherit', reject: false });
const { failed } = await run`vitest run test/crash ${process.argv.slice(2)}`;
if (failed) process.exitCode = 1;
