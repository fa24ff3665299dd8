/** Lists the bundled packages: their licences in dist/LICENCES.txt, and an SBOM in dist/sbom.cdx.json. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { inRoot, writeOutput } from './files.js';

const PACKAGE_DIRECTORY = /^[^\0].*node_modules\/(?:@[^/]+\/)?[^/]+/;

export function writeLicences(moduleIds) {
  const directories = new Set(moduleIds.flatMap((id) => PACKAGE_DIRECTORY.exec(id) ?? []));
  const texts = [...directories].sort().map(licenceOf);
  writeOutput('dist/LICENCES.txt', texts.join(`\n${'-'.repeat(80)}\n\n`));
  writeOutput(
    'dist/sbom.cdx.json',
    `${JSON.stringify(sbomOf([...directories].sort()), null, 2)}\n`,
  );
}

/** `npm sbom` cannot tell bundled packages from build tools, because all are devDependencies. */
function sbomOf(directories) {
  const components = new Map(directories.map(componentOf).map((each) => [each.purl, each]));
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { ...componentOf(inRoot()), type: 'application' } },
    components: [...components.values()],
  };
}

function componentOf(directory) {
  const { name, version, license } = JSON.parse(
    readFileSync(join(directory, 'package.json'), 'utf8'),
  );
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { type: 'library', name, version, purl, licenses: license && [{ expression: license }] };
}

export function licenceOf(directory) {
  const read = (file) => readFileSync(join(directory, file), 'utf8');
  const { name, version, license } = JSON.parse(read('package.json'));
  const file = readdirSync(directory).find((path) => /^licen[cs]e/i.test(path));
  // Some packages of AWS's client only name the licence, whose text is also omnikv's own.
  if (file === undefined && license === 'Apache-2.0')
    return `${name} ${version}\n\nApache License, Version 2.0: see the file LICENSE of omnikv.\n`;
  if (file === undefined) throw new Error(`${name} has no licence text`);
  return `${name} ${version}\n\n${read(file).trim()}\n`;
}
