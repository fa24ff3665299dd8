/** What the packages need to know about the Node.js that runs this script, which they contain. */

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The user can correct this failure, so the scripts print only its message. */
export class Refusal extends Error {}

export const NODE_VERSION = process.versions.node;
const NODE_MAJOR = Number.parseInt(NODE_VERSION, 10);
/** The places of the licence in the archives of nodejs.org and in the packages of NodeSource. */
const LICENCE_PLACES = ['../LICENSE', '../share/doc/nodejs/LICENSE'];

export const LICENCE_ADVICE =
  `Name the LICENSE of Node.js ${NODE_MAJOR} with --node-licence FILE. An unpacked archive from nodejs.org has it, ` +
  "and conda-forge's package has it in info/licenses/.";

/** The builds of conda, Homebrew, Debian and Alpine need libraries that other hosts lack. */
export function isPortableNode(): boolean {
  const isShared = Object.entries(process.config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && value === true,
  );
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  return process.platform === 'linux' && header.glibcVersionRuntime !== undefined && !isShared;
}

export function requirePortableNode(): void {
  if (!isPortableNode())
    throw new Refusal('Run this on Linux, with a build of Node.js from https://nodejs.org.');
}

/** Returns the path of Node's licence, which is `named` or the installed one, if there is any. */
export function findNodeLicence(named: string | undefined): string | undefined {
  if (named === undefined) {
    const installed = LICENCE_PLACES.map((place) => join(dirname(process.execPath), place));
    return installed.find((path) => flawOf(path) === undefined);
  }
  const flaw = flawOf(named);
  if (flaw !== undefined) throw new Refusal(`${named} ${flaw}. ${LICENCE_ADVICE}`);
  return named;
}

/** The licence covers the libraries inside Node.js, which change between major versions. */
function flawOf(path: string): string | undefined {
  if (!existsSync(path)) return 'does not exist';
  if (!startsLikeLicence(path)) return 'is not the licence of Node.js';
  const major = majorVersionAround(realpathSync(path));
  if (major === undefined) return 'is outside its distribution, so its version is unknown';
  return major === NODE_MAJOR ? undefined : `belongs to Node.js ${major}`;
}

function startsLikeLicence(path: string): boolean {
  try {
    return readFileSync(path, 'utf8').startsWith('Node.js is licensed');
  } catch {
    return false;
  }
}

/** The licence names no version, but the headers of the same distribution do. */
function majorVersionAround(path: string): number | undefined {
  const directory = dirname(path);
  if (directory === path) return undefined;
  const header = join(directory, 'include/node/node_version.h');
  if (!existsSync(header)) return majorVersionAround(directory);
  return Number(/NODE_MAJOR_VERSION (\d+)/.exec(readFileSync(header, 'utf8'))?.[1]);
}

/** Node's entry in a CycloneDX SBOM. */
export const NODE_COMPONENT = {
  type: 'platform',
  name: 'node',
  version: NODE_VERSION,
  description: 'Node.js. The .deb and the .tar.gz contain it, and the npm package does not.',
  purl: `pkg:generic/node@${NODE_VERSION}`,
  cpe: `cpe:2.3:a:nodejs:node.js:${NODE_VERSION}:*:*:*:*:*:*:*`,
  licenses: [{ expression: 'MIT' }],
};
