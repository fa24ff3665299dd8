/**
 * The package as it is published, in projects of every kind: one program compiles in all of them without
 * `skipLibCheck`, and runs.
 *
 * Nothing is fetched: the packed files are laid out as `npm install` does it, and need no other package.
 */

import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { readRoot, ROOT } from '../style/sources.js';
import { cliEnvironment } from '../support/cli.js';

const TSC = join(ROOT, 'node_modules/typescript/bin/tsc');
const JEST = fileURLToPath(import.meta.resolve('jest/bin/jest'));

/** `type` of package.json, then `moduleResolution` and `module` of tsconfig.json. */
const PROJECTS = [
  ['module', 'node10', 'es2022'],
  ['module', 'node16', 'node16'],
  ['module', 'nodenext', 'nodenext'],
  ['module', 'bundler', 'es2022'],
  ['commonjs', 'node10', 'commonjs'],
  ['commonjs', 'node16', 'node16'],
  ['commonjs', 'nodenext', 'nodenext'],
  ['commonjs', 'bundler', 'preserve'],
] as const;
/** What `preserve` leaves is for a bundler. */
const RUNNABLE = PROJECTS.filter(([, , module]) => module !== 'preserve');

const directory = mkdtempSync(join(tmpdir(), 'omnikv-packaging-'));
const run = promisify(execFile);

async function runNode(args: readonly string[], cwd: string): Promise<void> {
  const options = { cwd, env: cliEnvironment() };
  await run(process.execPath, args, options).catch((error: unknown) => {
    const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string };
    throw new Error(stdout + stderr);
  });
}

async function installPackage(): Promise<void> {
  const modules = join(directory, 'node_modules');
  const target = join(modules, 'omnikv');
  mkdirSync(target, { recursive: true });
  const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', directory];
  const { stdout } = await run('npm', pack, { cwd: ROOT });
  const tarball = join(directory, stdout.trim());
  await run('tar', ['-xzf', tarball, '-C', target, '--strip-components=1']);
}

function writeProjects(): void {
  for (const [type, moduleResolution, module] of PROJECTS) {
    const project = join(directory, type);
    mkdirSync(project, { recursive: true });
    writeFileSync(join(project, 'package.json'), JSON.stringify({ type }));
    copyFileSync(join(ROOT, 'test/support/consumer.ts'), join(project, 'consumer.ts'));
    // Nothing helps out: neither the types of Node nor those of the DOM.
    const language = { strict: true, target: 'es2022', lib: ['es2022'], types: [] };
    const compilerOptions = { ...language, module, moduleResolution, outDir: moduleResolution };
    const config = { compilerOptions, files: ['consumer.ts'] };
    writeFileSync(join(project, `${moduleResolution}.json`), JSON.stringify(config));
  }
}

beforeAll(async () => {
  await installPackage();
  writeProjects();
});

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

describe('the published package', () => {
  it('has types for every kind of project', async () => {
    const configs = PROJECTS.map(([type, resolution]) => join(type, `${resolution}.json`));
    await runNode([TSC, '--build', ...configs], directory);
  });

  it.each(RUNNABLE)(
    'runs in a project of type %s that was compiled for %s',
    async (type, resolution) => {
      const start = `import('./${resolution}/consumer.js').then(({ main }) => main())`;
      await runNode(['--eval', start], join(directory, type));
    },
  );

  it('runs under Jest in a CommonJS project', async () => {
    const project = join(directory, 'commonjs');
    const text = "test('loses nothing', require('./node16/consumer.js').main, 120_000);\n";
    writeFileSync(join(project, 'consumer.test.js'), text);
    await runNode([JEST, '--no-cache', '--watchman=false'], project);
  });

  it('has a command line, which finds its workers and its nodes', async () => {
    const omnikv = join(directory, 'node_modules/omnikv/bin/run.js');
    await runNode([omnikv, 'simulate', '--seeds', '4', '--for', '100ms'], directory);
    const cluster = join(directory, 'cluster');
    await runNode([omnikv, 'init', '--dir', cluster], directory);
    try {
      await runNode([omnikv, 'start', '--dir', cluster], directory);
      await runNode([omnikv, 'put', 'key', 'value', '--dir', cluster], directory);
    } finally {
      await runNode([omnikv, 'destroy', '--yes', '--dir', cluster], directory);
    }
    await runNode([omnikv, 'help', 'member', 'replace'], directory);
  });

  it('has no scripts, of which npm would warn, and the clone keeps its own', async () => {
    const script = join(ROOT, 'scripts/published-package.js');
    const text = readRoot('package.json');
    writeFileSync(join(directory, 'package.json'), text);
    await runNode([script], directory);
    const published = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as object;
    expect(published).not.toHaveProperty('dependencies');
    expect(published).not.toHaveProperty('scripts');
    expect(published).not.toHaveProperty('devDependencies');
    await runNode([script, 'restore'], directory);
    expect(readFileSync(join(directory, 'package.json'), 'utf8')).toBe(text);
  });

  it('has three doors', () => {
    const { exports } = JSON.parse(readRoot('package.json')) as { readonly exports: object };
    expect(Object.keys(exports)).toEqual(['.', './client', './testing']);
  });
});
