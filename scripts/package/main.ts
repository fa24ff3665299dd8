/** `npm run package` builds the packages that need no installed Node.js, and prints their paths. */

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';

import { isStale } from '../build/staleness.js';
import { findNodeLicence, LICENCE_ADVICE, Refusal, requirePortableNode } from './node-runtime.ts';
import { buildPackages } from './packages.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const USAGE = 'npm run package -- [--out DIRECTORY] [--node-licence FILE] [--compression 0-9]';
/** Only the Node.js that has built this file can use it, and `get` and `put` are slower without it. */
const BYTECODE = `dist/short-path.cjs.${process.version}-${process.arch}.cache`;

const warn = (line: string) => process.stderr.write(`${line}\n`);

function parseFlags() {
  const options = {
    out: { type: 'string', default: join(ROOT, 'release') },
    'node-licence': { type: 'string' },
    compression: { type: 'string', default: '6' },
  } as const;
  try {
    const { values } = parseArgs({ options });
    if (!/^\d$/.test(values.compression)) throw new Error('--compression must be a digit');
    return values;
  } catch (error) {
    throw new Refusal(`${(error as Error).message}\nUsage: ${USAGE}`);
  }
}

async function packForNpm(directory: string): Promise<string> {
  process.chdir(ROOT);
  if (isStale() || !existsSync(BYTECODE))
    await execa({ stdio: ['ignore', 2, 2] })`${process.execPath} scripts/build/main.js`;
  const flags = ['--ignore-scripts', '--offline', '--silent', '--pack-destination', directory];
  return join(directory, (await execa`npm pack ${flags}`).stdout);
}

async function main(): Promise<void> {
  const flags = parseFlags();
  requirePortableNode();
  const licence = findNodeLicence(flags['node-licence']);
  const [nodeLicence, outputDirectory] = [licence && resolve(licence), resolve(flags.out)];
  const scratch = mkdtempSync(join(tmpdir(), 'omnikv-package-'));
  try {
    const { tarball, deb } = await buildPackages({
      npmTarball: await packForNpm(scratch),
      nodeLicence,
      outputDirectory,
      compression: Number(flags.compression),
    });
    process.stdout.write(deb === undefined ? `${tarball}\n` : `${tarball}\n${deb}\n`);
    if (deb === undefined) warn('There is no .deb, because dpkg-deb is not installed.');
    if (nodeLicence === undefined)
      warn(`The packages lack the licence of Node.js, so do not publish them. ${LICENCE_ADVICE}`);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

try {
  await main();
} catch (error) {
  if (!(error instanceof Refusal)) throw error;
  warn(error.message);
  process.exitCode = 1;
}
