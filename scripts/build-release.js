/**
 * Builds an earlier commit into the cache of the upgrade test. It needs no installed package, so CI
 * runs it during the installation. If the clone lacks the commit, the upgrade test reports that.
 *
 * node scripts/build-release.js 18c3494f
 */

import { builtCommit, resolveCommit } from './lab/built-commit.js';

const commit = resolveCommit(process.argv[2] ?? '');
if (commit !== undefined) builtCommit(commit);
