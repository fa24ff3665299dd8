/**
 * The tarball, installed with npm. One program compiles against it without `skipLibCheck` in every
 * kind of project, and runs. test/long/git-install.test.ts covers installations from git.
 */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import {
  expectWorkingCluster,
  installGlobally,
  installInProject,
  packCopy,
  runAsUser,
} from '../support/installed-omnikv.ts';
import { jestProgram } from '../support/jest.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Packing builds everything, which takes minutes on a busy machine. */
const PACKING_TIMEOUT_MS = 600_000;
const TSC = join(ROOT, 'node_modules/typescript/bin/tsc');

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
/** The output of `preserve` needs a bundler. */
const RUNNABLE = PROJECTS.filter(([, , module]) => module !== 'preserve');

const directory = mkdtempSync(join(tmpdir(), 'omnikv-packaging-'));
const installed = join(directory, 'node_modules/omnikv');
let tarball: string;
let omnikv: string;

async function runNode(args: readonly string[], cwd: string): Promise<void> {
  await runAsUser(process.execPath, args, cwd);
}

function installedFiles(pattern: RegExp): string[] {
  const paths = readdirSync(installed, { recursive: true, encoding: 'utf8' });
  return paths.filter((path) => pattern.test(path));
}

const readInstalled = (path: string): string => readFileSync(join(installed, path), 'utf8');

function writeProjects(): void {
  for (const [type, moduleResolution, module] of PROJECTS) {
    const project = join(directory, type);
    mkdirSync(project, { recursive: true });
    writeFileSync(join(project, 'package.json'), JSON.stringify({ type }));
    copyFileSync(join(ROOT, 'test/support/consumer.ts'), join(project, 'consumer.ts'));
    // Neither Node's types nor the DOM's are available.
    const language = { strict: true, target: 'es2022', lib: ['es2022'], types: [] };
    // This skips only TypeScript's own declarations. Those of omnikv are checked.
    const checks = { skipDefaultLibCheck: true, exactOptionalPropertyTypes: true };
    // TypeScript 6 deprecates `node10`, which projects on TypeScript 5 still use.
    const deprecations = { ignoreDeprecations: '6.0' };
    const output = { module, moduleResolution, outDir: moduleResolution };
    const compilerOptions = { ...language, ...checks, ...deprecations, ...output };
    const config = { compilerOptions, files: ['consumer.ts'] };
    writeFileSync(join(project, `${moduleResolution}.json`), JSON.stringify(config));
  }
}

beforeAll(async () => {
  tarball = await packCopy(join(directory, 'copy'));
  omnikv = await installInProject(tarball, directory);
  writeProjects();
}, PACKING_TIMEOUT_MS);

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

describe('the published package', () => {
  it('has types for every kind of project', async () => {
    const configs = PROJECTS.map(([type, resolution]) => join(type, `${resolution}.json`));
    await runNode([TSC, '--build', ...configs], directory);
  });

  it.each(['module', 'commonjs'])('runs in every project of type %s', async (type) => {
    const paths = RUNNABLE.filter(([each]) => each === type).map(
      ([, resolution]) => `./${resolution}/consumer.js`,
    );
    // Most settings compile to the same text, which needs to run only once.
    const textOf = (path: string) => readFileSync(join(directory, type, path), 'utf8');
    for (const path of new Map(paths.map((each) => [textOf(each), each])).values()) {
      const start = `import('${path}').then(({ main }) => main())`;
      await runNode(['--eval', start], join(directory, type));
    }
  });

  it('runs under Jest in a CommonJS project', async () => {
    const project = join(directory, 'commonjs');
    const text = "test('loses nothing', require('./node16/consumer.js').main, 120_000);\n";
    writeFileSync(join(project, 'consumer.test.js'), text);
    await runNode([jestProgram(), '--no-cache', '--watchman=false'], project);
  });

  it('installs globally and runs a cluster', async () => {
    const command = await installGlobally(tarball, join(directory, 'prefix'));
    await expectWorkingCluster(command, join(directory, 'cluster'));
  });

  it('finds its worker, its glossary and its templates from a project', async () => {
    const run = (line: string) => runAsUser(omnikv, line.split(' '), directory);
    await run('simulate --seeds 1 --for 100ms');
    expect(await run('explain ballot')).toContain('ballot');
    expect(await run('completion bash')).toContain('omnikv complete');
    expect(await run('help member replace')).toContain('member replace');
  });

  it('omits the file in which Compose keeps its token, and so does git', async () => {
    const [file] = /(?<=> )deploy\/[\w.]+/.exec(readInstalled('deploy/compose.yaml'))!;
    expect(existsSync(join(directory, 'copy', file))).toBe(true);
    expect(existsSync(join(installed, file))).toBe(false);
    expect(await runAsUser('git', ['check-ignore', file], ROOT)).toBe(file);
  });

  it('is packed without rewriting package.json', () => {
    expect(readInstalled('package.json')).toBe(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  });

  it.each([
    ['zod', 'ZodError'],
    ['execa', 'getSubprocessResult'],
    ['@iarna/toml', 'class TomlError'],
  ])('contains %s at most once per module format', (_name, marker) => {
    const copiesIn = (format: RegExp) =>
      installedFiles(format).filter((path) => readInstalled(path).includes(marker));
    expect(copiesIn(/^dist.*[.]js$/)).toHaveLength(1);
    expect(copiesIn(/^dist.*[.]cjs$/)).toHaveLength(1);
  });

  it('keeps the S3 client out of the library, and in a file that is loaded on demand', () => {
    const code = installedFiles(/^dist.*[.]c?js$/);
    const copies = code.filter((path) => readInstalled(path).includes('ListObjectsV2Command'));
    expect(copies).toEqual([expect.stringContaining('cjs/chunks/bucket-store')]);
    const importers = code.filter((path) =>
      /^(const \w+ = )?require\("[^"]*bucket-store/m.test(readInstalled(path)),
    );
    expect(importers).toEqual([]);
    expect(readInstalled('dist/LICENCES.txt')).toMatch(
      /^@aws-sdk\/client-s3 [^]*^age-encryption /m,
    );
  });

  it('contains every file that its documents link to', () => {
    const missing = installedFiles(/[.]md$/).flatMap((page) => {
      const text = readInstalled(page).replace(/```.*?```|`[^`\n]*`/gs, '');
      const links = text.match(/(?<=\]\(|^\[[^\]]+\]: |(?:src|href)=")[^)#"\s]+/gm) ?? [];
      return links
        .filter((link) => !link.includes(':') && !existsSync(join(installed, dirname(page), link)))
        .map((link) => `${page}: ${link}`);
    });
    expect(missing).toEqual([]);
  });

  it('has three entry points', () => {
    const { exports } = JSON.parse(readInstalled('package.json')) as { readonly exports: object };
    expect(Object.keys(exports)).toEqual(['.', './client', './testing']);
  });
});
