/**
 * Checks the imports of src/ against .dependency-cruiser.cjs, and that no two folders import each
 * other. dependency-cruiser's own folder rule cannot do the latter, because it counts a subfolder
 * as part of its parent.
 */

import { cruise, format } from 'dependency-cruiser';

import config from '../.dependency-cruiser.cjs';
import { folderCycles } from './support/folder-cycles.js';

const { enhancedResolveOptions, ...options } = config.options;
const ruleSet = { forbidden: config.forbidden };
const { output: graph } = await cruise(
  ['src'],
  { ...options, ruleSet, validate: true },
  enhancedResolveOptions,
);
const { output: report, exitCode } = await format(graph, { outputType: 'err' });
const cycles = folderCycles(graph.modules);
if (exitCode !== 0 || cycles.length === 0) process.stdout.write(report);
for (const { from, to, imports } of cycles) {
  process.stdout.write(`error: ${from} and ${to} import each other\n  ${imports.join('\n  ')}\n`);
}
if (exitCode !== 0 || cycles.length > 0) process.exitCode = 1;
