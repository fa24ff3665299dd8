/** Writes dist/LICENCES.txt: the name, version and licence of every bundled package. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { writeOutput } from './files.js';

const PACKAGE_DIRECTORY = /^[^\0].*node_modules\/(?:@[^/]+\/)?[^/]+/;

export function writeLicences(moduleIds) {
  const directories = new Set(moduleIds.flatMap((id) => PACKAGE_DIRECTORY.exec(id) ?? []));
  const texts = [...directories].sort().map(licenceOf);
  writeOutput('dist/LICENCES.txt', texts.join(`\n${'-'.repeat(80)}\n\n`));
}

function licenceOf(directory) {
  const read = (file) => readFileSync(join(directory, file), 'utf8');
  const { name, version, license } = JSON.parse(read('package.json'));
  const file = readdirSync(directory).find((path) => /^licen[cs]e/i.test(path));
  // Some packages of AWS's client only name the licence, whose text is also omnikv's own.
  if (file === undefined && license === 'Apache-2.0')
    return `${name} ${version}\n\nApache License, Version 2.0: see the file LICENSE of omnikv.\n`;
  if (file === undefined) throw new Error(`${name} has no licence text`);
  return `${name} ${version}\n\n${read(file).trim()}\n`;
}
