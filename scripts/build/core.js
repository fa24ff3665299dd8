/**
 * Builds only the commands and the node. test/core/cluster/without-features.e2e.test.ts runs this in a copy of the
 * source that has no features.
 */

import { removeOutputs } from './files.js';
import { writeCoreBundles } from './bundles.js';

// This writes no manifest, because a manifest tells the tests that the build is complete.
removeOutputs();
await writeCoreBundles();
