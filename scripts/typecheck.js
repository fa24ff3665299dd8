/**
 * Checks the given projects with the native TypeScript compiler. The compiler is called by its
 * path, because the package `typescript`, which TypeDoc needs, also provides `tsc`.
 */

import { execaNode } from 'execa';

import { TSC } from './build/declarations.js';

for (const project of process.argv.slice(2)) {
  const options = { stdio: 'inherit', reject: false };
  const { failed } = await execaNode(TSC, ['--project', project, '--noEmit'], options);
  if (failed) process.exitCode = 1;
}
