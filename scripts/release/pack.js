/**
 * Packs a commit that has passed the release check, and tries the tarball elsewhere. It then writes the
 * tarball to release/, with the record of that check, an SBOM and checksums.
 */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';

import { inRoot } from '../build/files.js';
import { currentTests } from './kept-results.js';
import { openParts, recordOf } from './validity.js';
import { readSource, recordTree } from './working-tree.js';

const ENTRY_POINTS = ['omnikv', 'omnikv/client', 'omnikv/testing'];

/** Installs the tarball in `cwd`, and checks that a write survives a crash of all nodes. */
async function tryTarball(cwd, filename) {
  const run = execa({ cwd });
  writeFileSync(join(cwd, 'package.json'), '{}\n');
  await run`npm install --offline --no-audit --no-fund ./${filename}`;
  for (const name of ENTRY_POINTS) await run`node -e ${`require('${name}'); import('${name}')`}`;
  // The directory is explicit, so that no variable can direct the crash at another cluster.
  const omnikv = (...words) => run`node_modules/.bin/omnikv ${words} --dir ${cwd}`;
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
  await tryTarball(directory, `${stem}.tgz`);
  assert.equal(recordTree(inRoot()), source.tree, 'the source has changed while it was packed');
  writeRelease([
    [`${stem}.tgz`, readFileSync(join(directory, `${stem}.tgz`))],
    [`${stem}.checks.json`, `${JSON.stringify(recordOf(tests, source), undefined, 2)}\n`],
    [`${stem}.cdx.json`, readFileSync(join(directory, 'node_modules/omnikv/dist/sbom.cdx.json'))],
  ]);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
