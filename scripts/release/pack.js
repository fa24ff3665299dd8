/** Packs the checkout, tries the tarball elsewhere, and writes it to release/ with an SBOM and checksums. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';

import { inRoot } from '../build/files.js';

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

const inCheckout = execa({ cwd: inRoot() });
const { stdout: changes } = await inCheckout`git status --porcelain`;
if (changes !== '') {
  process.stderr.write(
    `A release must match a commit. Commit or remove these changes:\n${changes}\n`,
  );
  process.exit(1);
}
const directory = mkdtempSync(join(tmpdir(), 'omnikv-release-'));
try {
  const { name, version } = JSON.parse(readFileSync(inRoot('package.json'), 'utf8'));
  const stem = `${name}-${version}`;
  await inCheckout`npm pack --ignore-scripts=false --pack-destination ${directory}`;
  await tryTarball(directory, `${stem}.tgz`);
  writeRelease([
    [`${stem}.tgz`, readFileSync(join(directory, `${stem}.tgz`))],
    [`${stem}.cdx.json`, readFileSync(join(directory, 'node_modules/omnikv/dist/sbom.cdx.json'))],
  ]);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
