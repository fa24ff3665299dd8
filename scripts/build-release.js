/**
 * Builds earlier commits into the cache of the upgrade test. It needs no installed package, so CI
 * runs it during the installation. If the clone lacks a commit, the upgrade test reports that.
 *
 * node scripts/build-release.js d025f619 5d88333b
 */

import { builtCommit, resolveCommit } from './support/built-commit.js';

for (const revision of process.argv.slice(2)) {
  const commit = resolveCommit(revision);
  if (commit !== undefined) builtCommit(commit);
}
