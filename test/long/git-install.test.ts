/** Installations from a git URL. Each one installs the build tools and builds the package. */

import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import {
  expectWorkingCluster,
  installGlobally,
  installInProject,
  runAsUser,
} from '../support/installed-omnikv.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const directory = mkdtempSync(join(tmpdir(), 'omnikv-git-install-'));
const repository = join(directory, 'omnikv.git');
const url = `git+${pathToFileURL(repository).href}`;

// A repository of its own lets the tests cover changes that are not committed yet.
beforeAll(async () => {
  await runAsUser('git', ['init', '--bare', repository], directory);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  const options = ['--git-dir', repository, '--work-tree', ROOT, ...author];
  await runAsUser('git', [...options, 'add', '--all'], ROOT);
  await runAsUser('git', [...options, 'commit', '--no-gpg-sign', '-m', 'Working tree'], ROOT);
});

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

it('npm link and an installation from the clone keep a current build, which a running cluster needs', async () => {
  const builtAt = () => statSync(join(ROOT, 'oclif.manifest.json')).mtimeMs;
  const [before, project] = [builtAt(), join(directory, 'linked')];
  const env = { npm_config_prefix: project, npm_config_audit: 'false' };
  mkdirSync(join(project, 'lib'), { recursive: true });
  await execa({ cwd: ROOT, env })`npm link`;
  await execa({ cwd: project, env })`npm init --yes`;
  await execa({ cwd: project, env })`npm install ${ROOT}`;
  expect(builtAt()).toBe(before);
}, 900_000);

describe('the package from a git URL', { timeout: 900_000 }, () => {
  it('installs globally and runs a cluster', async () => {
    const command = await installGlobally(url, join(directory, 'prefix'));
    await expectWorkingCluster(command, join(directory, 'global-cluster'));
  });

  it('installs into a project and runs a cluster', async () => {
    const command = await installInProject(url, join(directory, 'project'));
    await expectWorkingCluster(command, join(directory, 'project-cluster'));
  });
});
