/**
 * Builds the package into dist/.
 *
 * The build does not check types; `npm run typecheck` does.
 */

import { Plugin } from '@oclif/core/config';

import { writeBundles } from './bundles.js';
import { writeDeclarations } from './declarations.js';
import { writeExample } from './example.js';
import { inRoot, removeOutputs, writeOutput } from './files.js';
import { writeLicences } from './licences.js';
import { writePlayground } from './playground.js';

/** With a manifest, oclif starts a command without loading the others. */
async function writeManifest() {
  const plugin = new Plugin({
    root: inRoot(),
    type: 'core',
    ignoreManifest: true,
    errorOnManifestCreate: true,
    respectNoCacheDefault: true,
  });
  await plugin.load();
  writeOutput('oclif.manifest.json', `${JSON.stringify(plugin.manifest)}\n`);
}

removeOutputs();
const [moduleIds] = await Promise.all([
  writeBundles(),
  writeDeclarations(),
  writeExample(),
  writePlayground(),
]);
writeLicences(moduleIds);
// npm packs no empty directory. This file also tells backup programs to skip the bytecode.
writeOutput('dist/cache/CACHEDIR.TAG', 'Signature: 8a477f597d28d172789f06886806bc55\n');
// The manifest comes last, so its presence tells the tests that the build is complete.
await writeManifest();
