/**
 * Packs a commit that has passed the release check, for npm and with Node.js, and tries each package
 * elsewhere. It then writes them to release/, with the record of that check, an SBOM and checksums.
 *
 * npm run release [-- --node-licence FILE]
 */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { Redis } from 'ioredis';

import { inRoot } from '../build/files.js';
import {
  findNodeLicence,
  LICENCE_ADVICE,
  Refusal,
  requirePortableNode,
} from '../package/node-runtime.ts';
import { buildPackages, canBuildDeb } from '../package/packages.ts';
import { currentTests } from './kept-results.js';
import { openParts, recordOf } from './validity.js';
import { readSource, recordTree } from './working-tree.js';

const ENTRY_POINTS = ['omnikv', 'omnikv/client', 'omnikv/testing'];

async function tryNpmPackage(cwd, tarball) {
  const run = execa({ cwd });
  writeFileSync(join(cwd, 'package.json'), '{}\n');
  await run`npm install --offline --no-audit --no-fund ${tarball}`;
  for (const name of ENTRY_POINTS) await run`node -e ${`require('${name}'); import('${name}')`}`;
  await tryCommand(cwd, join(cwd, 'node_modules/.bin/omnikv'));
}

/** Unpacks both packages below `directory`, without installing them. */
async function tryPackages(directory, { tarball, deb }) {
  const [fromTar, fromDeb] = ['tar', 'deb'].map((name) => join(directory, name));
  mkdirSync(fromTar);
  await execa`tar -xf ${tarball} -C ${fromTar}`;
  await execa`dpkg-deb --extract ${deb} ${fromDeb}`;
  for (const command of [join(fromTar, 'omnikv/omnikv'), join(fromDeb, 'usr/bin/omnikv')])
    await tryCommand(mkdtempSync(join(directory, 'cluster-')), command);
}

/** Creates a cluster in `cwd`, and checks that a write survives a crash of all nodes. */
async function tryCommand(cwd, command) {
  // The directory is explicit, so that no variable can direct the crash at another cluster.
  const omnikv = (...words) => execa({ cwd })`${command} ${words} --dir ${cwd}`;
  const redis = new Redis({ path: join(cwd, 'run/redis.sock'), lazyConnect: true });
  await omnikv('init', '--nodes', '3', '--redis');
  try {
    await omnikv('start');
    await omnikv('put', 'key', '5');
    await omnikv('crash', 'all');
    await omnikv('recover');
    assert.equal((await omnikv('get', 'key')).stdout, '5');
    assert.equal(await redis.get('key'), '5');
  } finally {
    redis.disconnect();
    await omnikv('stop');
  }
}

function writeRelease(files) {
  const sumOf = ([name, bytes]) => `${createHash('sha256').update(bytes).digest('hex')}  ${name}\n`;
  mkdirSync(inRoot('release'), { recursive: true });
  for (const [name, content] of [...files, ['SHA256SUMS', files.map(sumOf).join('')]]) {
    writeFileSync(inRoot('release', name), content);
    process.stdout.write(`release/${name}\n`);
  }
}

function refuse(...lines) {
  process.stderr.write(`${lines.join('\n')}\n`);
  process.exit(1);
}

function requireNodeLicence() {
  const { values } = parseArgs({ options: { 'node-licence': { type: 'string' } } });
  try {
    requirePortableNode();
    const licence = findNodeLicence(values['node-licence']);
    if (licence !== undefined) return resolve(licence);
    throw new Refusal(`A release must include the licence of Node.js. ${LICENCE_ADVICE}`);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return refuse(error.message);
  }
}

const nodeLicence = requireNodeLicence();
if (!(await canBuildDeb())) refuse('A release includes a .deb, so install dpkg-deb.');
const inCheckout = execa({ cwd: inRoot() });
const { stdout: changes } = await inCheckout`git status --porcelain --untracked-files=normal`;
if (changes !== '')
  refuse('A release must match a commit. Commit or remove these changes:', changes);
const source = readSource(inRoot());
const tests = await currentTests(source);
const open = openParts(tests);
if (open.length > 0) {
  refuse(
    'Nothing was packed, because the release check has not passed:',
    ...open,
    'Continue it with: npm run test:release -- --again',
  );
}
const directory = mkdtempSync(join(tmpdir(), 'omnikv-release-'));
try {
  const { name, version } = JSON.parse(readFileSync(inRoot('package.json'), 'utf8'));
  const stem = `${name}-${version}`;
  await inCheckout`npm pack --ignore-scripts=false --pack-destination ${directory}`;
  const [npmTarball, project] = [join(directory, `${stem}.tgz`), join(directory, 'npm')];
  mkdirSync(project);
  await tryNpmPackage(project, npmTarball);
  const packages = await buildPackages({ npmTarball, nodeLicence, outputDirectory: directory });
  await tryPackages(directory, packages);
  assert.equal(recordTree(inRoot()), source.tree, 'the source has changed while it was packed');
  writeRelease([
    ...[npmTarball, packages.tarball, packages.deb].map((path) => [
      basename(path),
      readFileSync(path),
    ]),
    [`${stem}.checks.json`, `${JSON.stringify(recordOf(tests, source), undefined, 2)}\n`],
    [`${stem}.cdx.json`, packages.sbom],
  ]);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
