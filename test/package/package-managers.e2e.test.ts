/** A project installs the tarball with each package manager, runs a cluster, and packs itself. */

import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { guardNewCluster } from '../../src/cli/base/publish-guard.ts';
import { packagePath } from '../../src/core/base/package-path.ts';
import { runCli } from '../support/cli.ts';
import { packCopy, runAsUser } from '../support/installed-omnikv.ts';
import { patiently } from '../support/patient-timeout.ts';

const INSTALL_TIMEOUT_MS = 600_000;
const directory = mkdtempSync(join(tmpdir(), 'omnikv-managers-'));
const tools = join(directory, 'tools');
/** The install scripts of Bun and pnpm only link these files, and are not run. */
const BUN = join(
  tools,
  `node_modules/@oven/bun-${process.platform}-${process.arch.replace('arm', 'aarch')}/bin/bun`,
);
const PNPM = join(tools, `node_modules/@pnpm/exe.${process.platform}-${process.arch}/pnpm`);
const SETTINGS = [
  `HOME=${directory}`,
  'DO_NOT_TRACK=1',
  'YARN_ENABLE_TELEMETRY=0',
  'YARN_ENABLE_NETWORK=0',
  'YARN_ENABLE_IMMUTABLE_INSTALLS=0',
  'npm_config_audit=false',
  'npm_config_update_notifier=false',
];
const MANAGERS = [
  { name: 'npm', program: 'npm', exec: 'exec --', pack: 'pack' },
  { name: 'pnpm', program: PNPM, exec: 'exec', pack: 'pack' },
  {
    name: 'yarn',
    program: join(tools, 'node_modules/.bin/yarn'),
    exec: 'run',
    pack: 'pack --out shop-1.0.0.tgz',
  },
  // With this flag, Bun also poses as `node` on the PATH.
  { name: 'bun', program: BUN, exec: '--bun run', pack: 'pm pack' },
];
const PROGRAM = `import { startCluster } from 'omnikv/testing';
export async function main() {
  const cluster = await startCluster({ nodes: 1, redis: true });
  try {
    const kv = await cluster.connect();
    await kv.put('key', 5n);
    if (process.versions.bun) await cluster.replace('1');
    console.log('read', String(await kv.get('key')));
  } finally {
    await cluster.close();
  }
}`;
let tarball: string;

beforeAll(async () => {
  cpSync(packagePath('test/support/package-managers'), tools, { recursive: true });
  const env = { NODE_EXTRA_CA_CERTS: process.env.NPM_EXTRA_CA_CERTS };
  await execa({ cwd: tools, env })`npm ci --ignore-scripts --no-audit --no-fund --prefer-offline`;
  tarball = await packCopy(join(directory, 'copy'));
}, INSTALL_TIMEOUT_MS);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe.each(MANAGERS)('a project of $name', ({ name, program, exec, pack }) => {
  const project = join(directory, name);
  const run = (line: string, ...settings: string[]) =>
    runAsUser('env', [...SETTINGS, ...settings, program, ...line.split(' ')], project);
  /** Only the first commands go through the manager, because each start of it is slow. */
  const omnikv = async (line: string) => {
    const words = patiently(line.split(' '));
    const { status, stderr } = await runCli(words, { cwd: project, process: 'shared' });
    expect(status, stderr).toBe(0);
  };
  const packed = async () => {
    await run(pack);
    return await runAsUser('tar', ['-tzf', 'shop-1.0.0.tgz'], project);
  };
  const write = (path: string, text: string) => appendFileSync(join(project, path), text);
  const writeManifest = (more = {}) => {
    const scripts = { test: 'node start.mjs' };
    const devDependencies = { omnikv: `file:${tarball}` };
    const manifest = { name: 'shop', version: '1.0.0', scripts, devDependencies, ...more };
    writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
  };

  beforeAll(async () => {
    mkdirSync(join(project, 'config'), { recursive: true });
    writeManifest();
    write('config/app.json', '{}');
    write('main.mjs', PROGRAM);
    write('start.mjs', "import { main } from './main.mjs'; await main();");
    write('a.test.js', "import { main } from './main.mjs'; test('a', main, 120_000);");
    if (name === 'yarn') write('yarn.lock', '');
    await run('install');
  }, INSTALL_TIMEOUT_MS);

  it('starts a cluster in its tests', async () => {
    expect(await run('test')).toContain('read 5');
  });

  it('runs a cluster from the command line, and packs none of its files', async () => {
    const [port] = await freePorts(1);
    await run(`${exec} omnikv init --nodes 1 --redis --listen 127.0.0.1:${port}`);
    await run(`${exec} omnikv start --timeout 90s`).finally(() => omnikv('stop'));
    const ofCluster = async () =>
      (await packed()).match(/(?<=^package\/)(?:config|data|logs|run|tls)\/.*/gm);
    write('.npmignore', '.yarn\n');
    expect(await ofCluster()).toEqual(['config/app.json']);
    writeManifest({ files: ['config', 'data', 'tls'] });
    expect(await ofCluster()).toEqual(['config/app.json']);
  });

  it('packs no file of a cluster in a subdirectory', async () => {
    const [port] = await freePorts(1);
    writeManifest();
    await omnikv(`init --dir var/kv --nodes 1 --listen 127.0.0.1:${port}`);
    for (const file of ['config/app.json', 'replaced-1.omnikv']) write(`var/kv/${file}`, '{}');
    for (const more of [
      {},
      { files: ['var'] },
      { files: ['var/kv/tls', 'var/kv/config/app.json'] },
    ]) {
      writeManifest(more);
      const listing = await packed();
      expect(listing.match(/(?<=^package\/var\/kv\/).*/gm)).toEqual(['config/app.json']);
    }
  });

  it('packs no key or backup file', async () => {
    write('var/app.json', '{}');
    for (const file of ['a.key', 'var/b[1].key']) await omnikv(`keygen ${file}`);
    writeManifest();
    const listing = await packed();
    expect(listing).toContain('var/app.json');
    expect(listing).not.toContain('.key');
  });

  it.each([[['**/*.json', '!config/app.json']], [['data/*.csv', 'config/*.json', 'node1', 'log']]])(
    'packs no keys or data with the files %j, which init accepts',
    async (files) => {
      writeManifest({ files });
      await guardNewCluster(project, 'host');
      const listing = await packed();
      expect(listing).not.toMatch(/(?:\.seg|\.snap|node\.pem|\.key)$/m);
    },
  );

  it('packs no file of a cluster in .omnikv/, which init uses if the package publishes data/', async () => {
    const [port] = await freePorts(1);
    await omnikv('destroy --yes');
    await omnikv('destroy --yes --dir var/kv');
    writeManifest({ files: ['config', 'data'] });
    await omnikv(`init --nodes 1 --listen 127.0.0.1:${port}`);
    expect(existsSync(join(project, '.omnikv/tls/ca.key'))).toBe(true);
    for (const more of [{}, { files: ['config', 'data', 'tls'] }]) {
      writeManifest(more);
      const listing = await packed();
      expect(listing).toContain('config/app.json');
      expect(listing).not.toContain('.omnikv/');
    }
  });

  if (name !== 'bun') return;

  it('is told that the nodes need Node.js', async () => {
    await expect(run('start.mjs', 'PATH=/nowhere')).rejects.toThrow(
      'under Bun, and the PATH has no Node.js',
    );
    await expect(run(`${exec} omnikv run --init --dir own`)).rejects.toThrow('with Node.js');
  });
});
