/** The parts of the release check, and the tests of each. */

import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { DRILLS } from '../kubernetes/drills/index.js';

/** A test file that matches does more under `OMNIKV_SWEEPS=whole` than in CI. */
const HAS_SWEEP = /\bsweep\(|\bIS_WHOLE_SWEEP\b|\/(crash-checks|host-cluster)\.ts/;

/**
 * A file belongs to the first part whose pattern matches its path below test/, so that a new file
 * always runs, and runs once. `programs` are names from programs.ts. A part with a `subject` is
 * shortened if none of those paths has changed since the previous release.
 */
const SWEEPS = {
  'power-cuts': {
    pattern: /^long\/power-cuts/,
    programs: ['mkfs.ext4', 'mkfs.xfs', 'mkfs.btrfs'],
    subject: ['src/core/log/storage', 'src/core/base/platform', 'scripts/power-cuts'],
  },
  explore: { pattern: /^long\/explore/, programs: [] },
  seeds: {
    pattern: /^lab\/simulator\/.*seeds/,
    programs: [],
    subject: [
      'src/core/log/omnipaxos',
      'src/core/store/kv',
      'src/features/machine/state',
      'src/core/node/replica',
      'src/features/machine/replica',
      'src/features/redis/replica',
      'src/core/client/dispatch',
    ],
  },
  simulator: { pattern: /^(lab\/simulator\/|long\/bugbank)/, programs: [] },
  backups: {
    pattern:
      /^(long\/.*(archive|backup|s3|undo|rescue|drill|import|transfer)|features\/backup\/(archive\/|.*\.e2e))/,
    programs: ['redis-server', 'weed', 'aws', 'rclone', 'age', 'ip', 'nft', 'openssl'],
  },
  libraries: {
    pattern: /^(redis-clients\/|long\/redis-(events|tls))/,
    programs: [
      'redis-server',
      'python3-redis',
      'sidekiq',
      'laravel',
      'go',
      'mvn',
      'traefik',
      'weed',
    ],
  },
  hosts: {
    pattern:
      /^(long\/.*(hosts|addresses|network|one-url|sentinel|link|alerts)|features\/hosts\/.*\.e2e)/,
    programs: ['redis-server', 'ip', 'nft', 'haproxy', 'promtool', 'openssl', 'go', 'mvn'],
  },
  'large-values': {
    pattern: /^long\/redis-(large|gateway)/,
    programs: ['redis-server', 'ip', 'nft'],
  },
  capacity: { pattern: /^long\/.*(redis-|memory|cost|too-many)/, programs: ['redis-server'] },
  processes: {
    pattern: /^(long(?!\/sqlite)|compat)\/|\.e2e\./,
    programs: ['redis-server', 'chromium', 'promtool'],
  },
  redis: {
    pattern: /redis|lua|rdb/,
    programs: ['redis-server', 'redis-server-7.2', 'redis-server-7.4', 'redis-server-8'],
  },
  core: { pattern: /./, programs: [] },
};

/**
 * For each part: the programs that it needs, and the size of its sweeps. A part with a `platform` runs
 * the files of its `pattern` again, with those adapters. A part with `commands` runs those, and its `reset` before them, after them and after a failure.
 */
export const PARTS = {
  ci: { programs: [], commands: ['bash .ci/run', 'npm run typecheck:tests'] },
  ...Object.fromEntries(
    Object.entries(SWEEPS).map(([name, part]) => [name, { ...part, sweeps: 'whole' }]),
  ),
  portable: {
    programs: ['cc'],
    sweeps: 'whole',
    platform: 'portable',
    pattern:
      /^core\/(cluster\/(.*\.system|cli-lock|nodes|other-places|other-user|pause|shared-folder|vanished)|base\/platform\/.*\.(system|e2e)|node\/server)\./,
  },
  'without-linux': { programs: [], commands: ['bash .ci/without-linux npm test'] },
  soak: { programs: [], commands: ['npm run soak -- seeds --minutes 30'] },
  vm: {
    programs: ['qemu-system-x86_64', 'debootstrap', 'mkfs.ext4'],
    commands: ['memory', 'one-host', 'three-hosts'].map((name) => `npm run test:vm -- ${name}`),
  },
  lab: {
    programs: [],
    commands: Object.keys(DRILLS).map((name) => `npm run check:kubernetes -- --keep ${name}`),
    // A lab that is already up has the images of another source.
    reset: 'scripts/kubernetes/lab/lab down',
  },
};

/** Every part runs on the Node.js of the image. */
export function programsOf(part) {
  return ['node', ...PARTS[part].programs];
}

export const VITEST = 'node_modules/vitest/vitest.mjs';

function partsOf(file, project) {
  const below = file.slice('test/'.length);
  const again = PARTS.portable.pattern.test(below) ? ['portable'] : [];
  const isBeyondCi = project === 'long' || HAS_SWEEP.test(readFileSync(inRoot(file), 'utf8'));
  if (!isBeyondCi) return again;
  return [Object.keys(SWEEPS).find((name) => SWEEPS[name].pattern.test(below)), ...again];
}

/** Every test file with its Vitest project, and the parts that run it there. */
async function listTestFiles() {
  const options = { cwd: inRoot(), env: { OMNIKV_SWEEPS: 'whole' } };
  const { stdout } = await execa(options)`${process.execPath} ${VITEST} list --filesOnly --json`;
  return JSON.parse(stdout).map(({ file: path, projectName: project }) => {
    const file = relative(inRoot(), path);
    return { file, project, parts: partsOf(file, project) };
  });
}

/** The tests of all parts. A command has no `project`, and its line is its `file`. */
export async function listTests() {
  const files = await listTestFiles();
  return Object.entries(PARTS).flatMap(([part, { commands }]) => {
    const own =
      commands?.map((file) => ({ file })) ?? files.filter(({ parts }) => parts.includes(part));
    if (own.length === 0) throw new Error(`the part ${part} has no test`);
    return own.map(({ file, project }) => ({ part, file, project }));
  });
}
