/**
 * Rewrites the committed files that are derived from the source. Without a name, it rewrites all.
 *
 * npm run generate -- commands api
 */

import { execa } from 'execa';

import { inRoot } from './build/files.js';

const USAGE = 64;
const GENERATORS = {
  commands: {
    output: "the reference of omnikv's commands, and the steps for emergencies",
    line: 'npm run -s build && node scripts/command-guide.js && node scripts/emergency-guide.js',
  },
  redis: {
    output: "the manual's list of Redis commands",
    line: 'OMNIKV_RECORD=1 vitest run --project system command-table.system -t manual',
  },
  api: {
    output: 'the record of the API in test/compat/api.json',
    line: 'OMNIKV_RECORD=1 vitest run test/compat/api',
  },
  manifests: {
    output: "the plain manifests and the chart's copy of the alerts (needs Helm or micromamba)",
    line: 'node scripts/write-manifests.js',
  },
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(GENERATORS);
if (!names.every((name) => Object.hasOwn(GENERATORS, name))) {
  process.stderr.write('Usage: npm run generate -- [NAME...]\n');
  for (const [name, { output }] of Object.entries(GENERATORS))
    process.stderr.write(`  ${name.padEnd(10)} ${output}\n`);
  process.exit(USAGE);
}
const run = execa({ cwd: inRoot(), preferLocal: true, shell: true, stdio: 'inherit' });
for (const name of names) {
  if ((await run(GENERATORS[name].line, { reject: false })).failed) {
    process.stderr.write(`This step failed: npm run generate -- ${name}\n`);
    process.exit(1);
  }
}
