/**
 * Builds earlier commits into the cache of the upgrade test. It needs no installed package, so CI
 * runs it during the installation. If the clone lacks a commit, the upgrade test reports that.
 *
 * node scripts/build-release.js [COMMIT…]    (by default, the releases that the tests of CI run)
 */

import {
  builtCommit,
  REJECTED_COMMIT,
  resolveCommit,
  SUPPORTED_COMMIT,
} from './support/built-commit.ts';

const named = process.argv.slice(2);
for (const revision of named.length > 0 ? named : [SUPPORTED_COMMIT, REJECTED_COMMIT]) {
  const commit = resolveCommit(revision);
  if (commit !== undefined) builtCommit(commit);
}
