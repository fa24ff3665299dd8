/** test/package/package-managers.e2e.test.ts checks what the real tools pack. */

import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { guardNewCluster, guardNewFile, hidePath } from '../../../src/cli/base/publish-guard.ts';
import { guardArchive } from '../../../src/features/backup/cli/archive-guard.ts';
import { packagePath } from '../../../src/core/base/package-path.ts';
import {
  findHiddenFiles,
  ignorePath,
  refreshIgnoreFiles,
  removeIgnoreFiles,
  writeIgnoreFiles,
} from '../../../src/core/cluster/directory/ignore-files.ts';
import { stagedLayout } from '../../../src/features/backup/rescue/rescue-swap.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { placeAt } from '../../../src/core/cluster/directory/find-cluster.ts';
import { testDirectory } from '../../support/temporary-directory.ts';

function project(files: Readonly<Record<string, string>>) {
  const directory = testDirectory();
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  return {
    ...placeAt(directory, CLUSTER_FEATURES),
    directory,
    read: (path: string) => readFileSync(join(directory, path), 'utf8'),
  };
}

const PACKAGE = { 'package.json': '{"name":"shop"}' };
const HEADING = "# omnikv's data, secrets and settings for this machine";
const listing = (...files: string[]) => ({
  'package.json': JSON.stringify({ name: 'shop', files }),
});

const SILENT = { warn: () => expect.unreachable() };

/** Returns what `git add -A` would take, without the ignore files. */
function added(directory: string, exclusion = '--exclude-standard'): string[] {
  const git = (...words: string[]) =>
    execFileSync('git', words, { cwd: directory, encoding: 'utf8', stdio: 'pipe' });
  git('init', '--quiet');
  const names = git('ls-files', '--others', exclusion, '-z').split('\0');
  return names.filter((name) => name !== '' && !name.endsWith('ignore'));
}

it("adds its patterns once to the user's files, and creates no file that would turn one off", () => {
  const own = ['.dockerignore', 'Dockerfile.dockerignore', 'config/.npmignore', 'tls/.gitignore'];
  const place = project({
    ...PACKAGE,
    Dockerfile: '',
    ...Object.fromEntries(own.map((path) => [path, '.env'])),
  });
  writeIgnoreFiles(place);
  const first = own.map(place.read);
  writeIgnoreFiles(place);
  expect(own.map(place.read)).toEqual(first);
  for (const path of own) expect(place.read(path)).toMatch(/^\.env\n# omnikv/);
  expect(place.read('.dockerignore')).toContain('\n/tls/ca.key\n');
  expect(place.read('tls/.gitignore')).toContain('\n/ca.key\n');
  const paths = readdirSync(place.directory, { recursive: true, encoding: 'utf8' });
  expect(paths.filter((path) => path.endsWith('.npmignore'))).toEqual(['config/.npmignore']);
});

it("creates files that are as readable as the project's own, because another user may build or commit it", () => {
  const { directory } = project({ ...PACKAGE, Dockerfile: '' });
  ignorePath(join(directory, 'backup.key'), CLUSTER_FEATURES);
  const readersOf = (name: string) => statSync(join(directory, name)).mode & 0o444;
  for (const name of ['.gitignore', '.dockerignore'])
    expect(readersOf(name)).toBe(readersOf('Dockerfile'));
});

it("adds the patterns of a later release, and respects the user's edits", () => {
  const place = project({ '.gitignore': `${HEADING}\r\n/tls/ca.key\r\n!/config/backup.toml\r\n` });
  refreshIgnoreFiles(place);
  expect(place.read('.gitignore')).toContain('\n/tls/ca-*.key\n');
  expect(place.read('.gitignore')).not.toMatch(/^\/config\/(?:backup|redis)\.toml/m);
  removeIgnoreFiles(place);
  expect(readdirSync(place.directory)).toEqual(['.gitignore']);
});

/** A file for each pattern of the template. An output's partial file gets its pattern with the output. */
const PRIVATE_FILES = readFileSync(packagePath('templates/gitignore'), 'utf8')
  .match(/(?<=^\/)\w.*/gm)!
  .map((pattern) => pattern.replaceAll(/\[0-9\]|\*/g, '1').replace(/\/$/, '/file'))
  .concat('replaced-1.omnikv.omnikv-0123abcd-7.tmp', 'jobs-1.omnikv.omnikv-0123abcd-7.tmp');

it.each<[string, string, Record<string, string>]>([
  ['a repository', '', { '.git/config': '' }],
  ['a folder with a .gitignore', '', { '.gitignore': '', 'tls/.npmignore': '' }],
  ['a package', '', { ...PACKAGE, 'config/.npmignore': '' }],
  ['a workspace', 'app/', { ...PACKAGE, 'app/package.json': '{}' }],
])('in %s, a few lines to commit hide every private file', (_, inner, files) => {
  const root = project(files);
  const place = {
    ...placeAt(join(root.directory, inner), CLUSTER_FEATURES),
    directory: join(root.directory, inner),
  };
  writeIgnoreFiles(place);
  writeIgnoreFiles(place);
  refreshIgnoreFiles(place);
  const own = ['config/redis.yml', 'data/node1.csv', 'logs/app.log', 'run/app.sh', 'tls/app.pem'];
  for (const name of [...PRIVATE_FILES, ...own]) {
    mkdirSync(dirname(join(place.directory, name)), { recursive: true });
    writeFileSync(join(place.directory, name), '');
  }
  expect(root.read(`${inner}.gitignore`).match(/\n/g)).toHaveLength(inner === '' ? 10 : 15);
  const visible = added(root.directory).filter((name) => !name.endsWith('package.json'));
  expect(visible).toEqual(own.map((name) => inner + name));
  const words = ['ls-files', '--others', '--exclude-standard', '*.gitignore'];
  const toCommit = execFileSync('git', words, { cwd: root.directory, encoding: 'utf8' });
  expect(toCommit).toBe(`${inner}.gitignore\n`);
  // Hatch and gcloud read only the top file.
  const packed = added(place.directory, '--exclude-from=.gitignore');
  const secret = /ca(?:-1)?\.key$|\.password$|client\.pem$|(?<!rescue)\/file$/;
  expect(packed.filter((name) => secret.test(name))).toEqual([]);
});

it("names a project's file that a folder's own ignore file hides, until that file negates it", () => {
  const place = project({ '.gitignore': 'dist\n', 'logs/redis.log': 'mine\n' });
  writeIgnoreFiles(place);
  expect(findHiddenFiles(place)).toEqual(['logs/redis.log']);
  appendFileSync(join(place.directory, 'logs/.gitignore'), '!/redis.log\n');
  expect([findHiddenFiles(place), added(place.directory)]).toEqual([[], ['logs/redis.log']]);
});

it('changes no file whose headings name a release, and still removes it with the cluster', () => {
  const text = readFileSync(packagePath('templates/gitignore'), 'utf8')
    .replace('further files', '$&, as of 0.9.0')
    .replace('unfinished files', '$&, as of 0.11.0')
    .replace('/config/backup.toml\n', '');
  const place = project({ '.git/config': '', '.gitignore': text });
  writeIgnoreFiles(place);
  expect(place.read('.gitignore')).toBe(text);
  removeIgnoreFiles(place);
  expect(readdirSync(place.directory)).toEqual(['.git']);
});

it('hides a cluster in a subdirectory from Yarn, and removes those files with the cluster', () => {
  const old = `${HEADING}\n/data/node[0-9]*/\n`;
  const directory = join(
    project({ ...PACKAGE, 'yarn.lock': '', 'kv/.gitignore': old }).directory,
    'kv',
  );
  refreshIgnoreFiles(placeAt(directory, CLUSTER_FEATURES));
  expect(readFileSync(join(directory, '.gitignore'), 'utf8')).toContain('\n./data/node[0-9]*/\n');
  expect(readdirSync(join(directory, 'tls'))).toEqual(['.gitignore']);
  removeIgnoreFiles(placeAt(directory, CLUSTER_FEATURES));
  expect(readdirSync(directory)).toEqual([]);
});

it("stages no ignore file that a rescue would copy over the user's", () => {
  const staged = stagedLayout(project(PACKAGE));
  writeIgnoreFiles(placeAt(staged.directory, CLUSTER_FEATURES));
  expect(readdirSync(staged.directory)).toEqual(['.gitignore']);
});

it.each(['backup.key', '#[1].key', '!a *\\ ', 'schlüssel', 'line\nbreak', 'a/b/archive/x.log'])(
  'hides %j from git, despite a negation, and leaves its neighbours visible',
  (name) => {
    const { directory } = project({ '.gitignore': '!*.key', 'a/mine': '', 'mine.key': '' });
    const path = join(directory, name);
    ignorePath(name.endsWith('.log') ? dirname(path) : path, CLUSTER_FEATURES);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'secret');
    expect(added(directory)).toEqual(['a/mine', 'mine.key']);
  },
);

it('adds one line for all dated backups, and covers a partial file', () => {
  const { directory, read } = project({ '.gitignore': 'dist' });
  const names = ['2027-01-05.omnikv', '2027-01-06.omnikv'];
  for (const name of names) ignorePath(join(directory, name), CLUSTER_FEATURES);
  expect(read('.gitignore')).toMatch(/^dist\n(?:.+\n){3}$/);
  for (const name of [...names, `${names[0]}.omnikv-0123abcd-7.tmp`, '2027.omnikv'])
    writeFileSync(join(directory, name), '');
  expect(added(directory)).toEqual(['2027.omnikv']);
});

it('writes nothing outside a project, also through a link, or for a name that is taken', async () => {
  const [{ directory }, disk] = [project({ ...listing('*'), Dockerfile: '' }), project({})];
  symlinkSync(disk.directory, join(directory, 'disk'));
  await guardNewFile(SILENT, join(directory, 'disk/backup.key'));
  await guardNewFile(SILENT, join(directory, 'Dockerfile'));
  expect(readdirSync(disk.directory)).toEqual([]);
  expect(readdirSync(directory).sort()).toEqual(['Dockerfile', 'disk', 'package.json']);
});

it('gives every build context above it the lines, and removes nothing outside its directory', () => {
  const { directory, read } = project({
    'api.Dockerfile': '',
    'var/.containerignore': '*\n!kv',
    'var/kv/.gitignore': '',
  });
  const place = placeAt(join(directory, 'var/kv'), CLUSTER_FEATURES);
  writeIgnoreFiles(place);
  expect(read('.dockerignore')).toContain('\n/var/kv/tls/ca.key\n');
  expect(read('var/.containerignore')).toMatch(/^\*\n!kv\n[^]*\n\/kv\/data\/node\[0-9\]\*\/\n/);
  removeIgnoreFiles(place);
  expect(readdirSync(directory).sort()).toEqual(['.dockerignore', 'api.Dockerfile', 'var']);
  ignorePath(join(directory, 'var/backup.key'), CLUSTER_FEATURES);
  expect(read('.dockerignore')).toContain('\n/var/backup.key\n');
});

const YARN_1_LOCK = '# yarn lockfile v1\n';
const NEGATING = listing('dist', '!dist/*.map');
const declaring = (packageManager: string) => ({
  'package.json': JSON.stringify({ name: 'shop', files: ['dist', '!dist/*.map'], packageManager }),
});

it('hides a cluster and a key in a .yarnignore, which replaces the .gitignore for Yarn 1', () => {
  const { directory, read } = project({ ...PACKAGE, '.yarnignore': 'test\n' });
  writeIgnoreFiles(placeAt(directory, CLUSTER_FEATURES));
  ignorePath(join(directory, 'a.key'), CLUSTER_FEATURES);
  expect(read('.yarnignore').split('\n')).toEqual(
    expect.arrayContaining(['test', '/tls/ca.key', '/a.key']),
  );
});

it.each<[Record<string, string>, string | undefined]>([
  [listing('dist', 'var'), 'var'],
  [listing('./var/'), './var/'],
  [listing('.'), '.'],
  [listing('**/*'), '**/*'],
  [listing('*.{seg,log}'), '*.{seg,log}'],
  [listing('var/**', '!var/kv/**'), 'var/**'],
  [listing('dist', '!var'), undefined],
  [{ ...NEGATING, 'yarn.lock': YARN_1_LOCK }, '!dist/*.map'],
  [{ ...NEGATING, 'node_modules/.yarn-integrity': '{}' }, '!dist/*.map'],
  [declaring('yarn@1.22.22'), '!dist/*.map'],
  [{ 'var/package.json': NEGATING['package.json'], 'yarn.lock': YARN_1_LOCK }, '!dist/*.map'],
  [{ ...listing('dist'), 'yarn.lock': YARN_1_LOCK }, undefined],
  [{ ...NEGATING, 'yarn.lock': '__metadata:\n  version: 8\n' }, undefined],
  [{ ...NEGATING, 'yarn.lock': `${YARN_1_LOCK}# bun ./bun.lockb --hash: 0\n` }, undefined],
  [{ ...declaring('pnpm@10.0.0'), 'yarn.lock': YARN_1_LOCK }, undefined],
  [
    {
      'var/package.json': NEGATING['package.json'],
      'var/package-lock.json': '{}',
      'yarn.lock': YARN_1_LOCK,
    },
    undefined,
  ],
  [listing('dist', 'data', 'kv', '*.js', '**/*.json'), undefined],
  [PACKAGE, undefined],
  [{ 'package.json': '{"name":"shop","private":true,"files":["var"]}' }, undefined],
  [{ 'package.json': '{' }, undefined],
])('in a project with %j, var/kv is refused for the entry %s', async (files, entry) => {
  const place = join(project(files).directory, 'var/kv');
  for (const guard of [guardArchive, (path: string) => guardNewCluster(path, 'local')]) {
    const error = await guard(place).catch((thrown: Error) => thrown.message);
    expect(error).toEqual(entry && expect.stringContaining(`the entry "${entry}"`));
  }
});

it('warns if a file that an undo must save stays exposed', async () => {
  const { directory } = project({ ...listing('*.omnikv'), '.gitignore/folder': '' });
  const warnings: unknown[] = [];
  await hidePath({ warn: (text) => void warnings.push(text) }, join(directory, 'saved.omnikv'));
  expect(warnings).toEqual([
    expect.stringContaining('.gitignore cannot be written'),
    expect.stringContaining('would publish saved.omnikv'),
  ]);
});

it('init hides a cluster from Docker, start from a later package, and destroy leaves nothing', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  writeFileSync(cluster.path('Dockerfile'), '');
  await cluster.ok('init', '--nodes', '1');
  expect(readFileSync(cluster.path('.dockerignore'), 'utf8')).toContain('\n/tls/ca.key\n');
  writeFileSync(cluster.path('package.json'), listing('*')['package.json']);
  await cluster.ok('start');
  expect(readdirSync(cluster.path('data'))).toContain('.gitignore');
  for (const [name, ...words] of [
    ['backup.key', 'keygen', 'backup.key'],
    ['monday.omnikv', 'backup', 'monday.omnikv'],
    ['archive', 'backup', 'archive', '--follow'],
    ['config/backup.toml', 'start', '--backup', 'archive'],
    ['config/backup.toml', 'run', '--backup', 'archive'],
    ['config/gateway.password', 'start', '--redis', String((await freePorts(1))[0])],
    ['kv', 'init', '--dir', 'kv'],
    ['kv', 'join', 'INVITATION', '--dir', 'kv'],
  ] as const) {
    const { status, stderr } = await cluster.run(words);
    const refusal = /the entry "\*" in "files"[^]*--dir[^]*"private": true/;
    expect([status, stderr], words.join(' ')).toEqual([64, expect.stringMatching(refusal)]);
    expect(existsSync(cluster.path(name)), words.join(' ')).toBe(false);
  }
  await cluster.ok('destroy', '--yes');
  expect(readdirSync(cluster.directory).sort()).toEqual(['Dockerfile', 'package.json']);
});
