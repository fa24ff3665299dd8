/** Writes the plain manifests from the chart, and the chart's copy of the alerts: npm run generate -- manifests */

import { writeFileSync } from 'node:fs';

import { inRoot } from './build/files.js';
import { derivedFiles } from './kubernetes/manifests.js';
import { providePrograms } from './release/programs.ts';

const { path, missing } = await providePrograms(['helm']);
if (missing.length > 0) throw new Error(missing.join('\n'));
process.env.PATH = path;
for (const [file, text] of Object.entries(await derivedFiles())) writeFileSync(inRoot(file), text);
