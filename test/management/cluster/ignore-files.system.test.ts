/** test/e2e/package-managers.test.ts checks what the real tools pack. */

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { warnIfPublishable } from '../../../src/cli/base/publish-guard.js';
import { ClusterLayout } from '../../../src/core/io/config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../../../src/core/io/platform/node/node-file-system.js';
import {
  refreshIgnoreFiles,
  removeIgnoreFiles,
  writeIgnoreFiles,
} from '../../../src/core/management/cluster/directory/ignore-files.js';
import { stagedLayout } from '../../../src/core/management/cluster/directory/rescue-swap.js';
import { TempCluster } from '../../support/temp-cluster.js';

function project(files: Readonly<Record<string, string>>) {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-ignore-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  return { directory, read: (path: string) => readFileSync(join(directory, path), 'utf8') };
}

const PACKAGE = { 'package.json': '{"name":"shop"}' };
const HEADING = "# omnikv's data, secrets and settings for this machine";
const listing = (...files: string[]) => ({
  'package.json': JSON.stringify({ name: 'shop', files }),
});

async function warningsFor(
  path: string,
  kind: Parameters<typeof warnIfPublishable>[2],
): Promise<string[]> {
  const warnings: string[] = [];
  await warnIfPublishable({ warn: (text) => void warnings.push(text as string) }, path, kind);
  return warnings;
}

it("adds its patterns once to the user's files, and creates no file that would turn one off", async () => {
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
  expect(await warningsFor(place.directory, 'cluster')).toEqual([]);
});

it("adds the patterns of a later release, and respects the user's edits", () => {
  const place = project({ '.gitignore': `${HEADING}\r\n/tls/ca.key\r\n!/config/backup.toml\r\n` });
  refreshIgnoreFiles(place);
  expect(place.read('.gitignore')).toContain('\n/tls/ca-*.key\n');
  expect(place.read('.gitignore')).not.toMatch(/^\/config\/(?:backup|redis)\.toml/m);
  removeIgnoreFiles(place);
  expect(readdirSync(place.directory)).toEqual(['.gitignore']);
});

it('hides a cluster in a subdirectory from Yarn, and removes those files with the cluster', async () => {
  const old = `${HEADING}\n/data/node[0-9]*/\n`;
  const directory = join(
    project({ ...PACKAGE, 'yarn.lock': '', 'kv/.gitignore': old }).directory,
    'kv',
  );
  expect(await warningsFor(directory, 'cluster')).toEqual([expect.stringMatching(/^Yarn/)]);
  refreshIgnoreFiles({ directory });
  expect(await warningsFor(directory, 'cluster')).toEqual([]);
  expect(readdirSync(join(directory, 'tls'))).toEqual(['.gitignore']);
  removeIgnoreFiles({ directory });
  expect(readdirSync(directory)).toEqual([]);
});

it("stages no ignore file that a rescue would copy over the user's", () => {
  const layout = new ClusterLayout({ directory: project(PACKAGE).directory, fileSystem });
  const staged = stagedLayout({ layout, fileSystem });
  writeIgnoreFiles(staged);
  expect(readdirSync(staged.directory)).toEqual(['.gitignore']);
});

it.each<[Record<string, string>, string]>([
  [{ Dockerfile: '', '.gitignore': 'var' }, 'Docker'],
  [{ '.dockerignore': '/var/' }, ''],
  [{ '.dockerignore': 'var/kv/**' }, ''],
  [{ '.dockerignore': 'a\r\n**/kv\r\n' }, ''],
  [{ '.dockerignore': 'kv' }, 'Docker'],
  [{ '.dockerignore': '*\n!var' }, 'Docker'],
  [{ '.dockerignore': 'var/*\n!var/*/' }, 'Docker'],
  [{ Dockerfile: '', '.dockerignore': 'var', 'Dockerfile.dockerignore': '' }, 'Docker'],
  [{ ...PACKAGE, '.gitignore': 'kv/' }, ''],
  [{ ...PACKAGE, 'var/.gitignore': '/kv' }, ''],
  [{ ...PACKAGE, '.gitignore': 'var', '.npmignore': '', Dockerfile: '' }, 'npm Docker'],
  [{ ...listing('var'), '.npmignore': 'var' }, 'npm'],
  [listing('var', '!var/kv'), ''],
  [listing('dist'), ''],
  [{ 'package.json': '{"name":"shop","private":true}' }, ''],
  [{ 'package.json': '{' }, ''],
])('in a project with %j, the warnings about var/kv name "%s"', async (files, tools) => {
  const { directory } = project(files);
  for (const kind of ['archive', 'cluster'] as const) {
    const warnings = await warningsFor(join(directory, 'var/kv'), kind);
    expect(warnings.map((text) => text.split(' ')[0]).join(' ')).toBe(tools);
  }
});

it('advises a line that ends the warning, and judges a link by its target', async () => {
  const { directory } = project({ ...PACKAGE, Dockerfile: '' });
  symlinkSync(project({}).directory, join(directory, 'disk'));
  expect(await warningsFor(join(directory, 'disk/archive'), 'archive')).toEqual([]);
  const key = join(directory, '#[1].key');
  const warnings = await warningsFor(key, 'key');
  expect(warnings).toHaveLength(2);
  for (const [, line, file] of warnings.map((text) => / add (.*) to (.*)/.exec(text)!))
    writeFileSync(file!, line!);
  expect(await warningsFor(key, 'key')).toEqual([]);
});

it('init warns of a Dockerfile, start protects a later package, and destroy leaves nothing', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  writeFileSync(cluster.path('Dockerfile'), '');
  expect((await cluster.run(['init', '--nodes', '1'])).stderr).toContain('.dockerignore');
  writeFileSync(cluster.path('package.json'), '{}');
  await cluster.ok('start');
  expect(readdirSync(cluster.path('data'))).toContain('.gitignore');
  await cluster.ok('destroy', '--yes');
  expect(readdirSync(cluster.directory).sort()).toEqual(['Dockerfile', 'package.json']);
});
