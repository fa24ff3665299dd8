/** test/e2e/package-managers.test.ts checks what the real tools pack. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import {
  dockerWarning,
  writeIgnoreFiles,
} from '../../../src/core/management/cluster/directory/ignore-files.js';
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

it("adds its patterns once to the user's files, and creates no file that would turn one off", () => {
  const own = ['.dockerignore', 'Dockerfile.dockerignore', 'config/.npmignore', 'tls/.gitignore'];
  const place = project({
    'package.json': '{}',
    Dockerfile: '',
    ...Object.fromEntries(own.map((path) => [path, '.env'])),
  });
  writeIgnoreFiles(place);
  writeIgnoreFiles(place);
  for (const path of own) expect(place.read(path)).toMatch(/^\.env\n# omnikv[^#]+$/);
  expect(place.read('.dockerignore')).toContain('\n/tls/ca.key\n');
  expect(place.read('tls/.gitignore')).toContain('\n/ca.key\n');
  const paths = readdirSync(place.directory, { recursive: true, encoding: 'utf8' });
  expect(paths.filter((path) => path.endsWith('.npmignore'))).toEqual(['config/.npmignore']);
  expect(dockerWarning(place, place.directory)).toBeUndefined();
});

it.each([
  ['node_modules', true],
  ['/var/', false],
  ['var/kv/**', false],
])('with the line %s above the cluster, the warning is %s', (line, warns) => {
  const { directory } = project({ Dockerfile: '', '.dockerignore': line });
  const warning = dockerWarning({ directory: join(directory, 'var/kv') }, directory);
  expect(warning?.includes('add var/kv to') ?? false).toBe(warns);
  expect(dockerWarning({ directory: `${directory}-other` }, directory)).toBeUndefined();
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
