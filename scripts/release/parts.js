/** The parts of the release check, and the test files of each. */

import { readdirSync, readFileSync } from 'node:fs';

import { inRoot } from '../build/files.js';

/** A test file that matches does more under `OMNIKV_SWEEPS=whole` than in CI. */
const HAS_SWEEP = /\bsweep\(|\bIS_WHOLE_SWEEP\b|\/(crash-checks|host-cluster)\.js/;

/**
 * A file belongs to the first part whose pattern matches its path below test/, so that a new file
 * always runs, and runs once. `programs` are names from programs.js.
 */
const SWEEPS = {
  seeds: { pattern: /^tools\/simulator\/.*seeds/, programs: [] },
  simulator: { pattern: /^(tools\/simulator\/|long\/bugbank)/, programs: [] },
  backups: {
    pattern: /^(long\/.*(archive|s3|undo|drill|import|transfer)|tools\/archive|e2e\/backup)/,
    programs: ['redis-server', 'weed', 'age', 'ip', 'nft', 'openssl'],
  },
  libraries: {
    pattern: /^(redis-clients\/|long\/redis-(events|tls))/,
    programs: ['redis-server', 'python3-redis', 'sidekiq', 'go', 'mvn', 'traefik', 'weed'],
  },
  hosts: {
    pattern: /^(long|e2e)\/.*(hosts|addresses|network|one-url|sentinel|link|alerts)/,
    programs: ['redis-server', 'ip', 'nft', 'haproxy', 'promtool', 'openssl', 'go', 'mvn'],
  },
  'large-values': {
    pattern: /^long\/redis-(large|gateway)/,
    programs: ['redis-server', 'ip', 'nft'],
  },
  capacity: { pattern: /^long\/.*(redis-|memory|cost|too-many)/, programs: ['redis-server'] },
  processes: { pattern: /^(long|e2e|compat)\//, programs: ['redis-server', 'chromium'] },
  redis: {
    pattern: /redis|lua|rdb/,
    programs: ['redis-server', 'redis-server-7.2', 'redis-server-8'],
  },
  core: { pattern: /./, programs: [] },
};

/** The test files in `folder` and below it, with paths from the root. */
function testFiles(folder) {
  return readdirSync(inRoot(folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFiles(path);
    return /\.test\.[jt]s$/.test(path) ? [path] : [];
  });
}

const beyondCi = testFiles('test').filter(
  (path) => path.startsWith('test/long/') || HAS_SWEEP.test(readFileSync(inRoot(path), 'utf8')),
);

function partOf(path) {
  return Object.keys(SWEEPS).find((name) => SWEEPS[name].pattern.test(path.slice('test/'.length)));
}

/** For each part: the programs that it needs, the size of its sweeps, and Vitest's arguments. */
export const PARTS = {
  ...Object.fromEntries(
    Object.entries(SWEEPS).map(([name, { programs }]) => {
      const files = beyondCi.filter((path) => partOf(path) === name);
      return [name, { programs, sweeps: 'whole', words: ['--project=!portable', ...files] }];
    }),
  ),
  portable: { programs: ['cc'], sweeps: 'whole', words: ['--project=portable'] },
  'node-24': {
    programs: ['node-24', 'redis-server', 'strace', 'cc', 'openssl'],
    sweeps: 'part',
    words: ['--project=pure', '--project=system'],
  },
};
