/** Commands and nodes keep V8's bytecode in the package, if the installation has a directory for it. */

import { execa } from 'execa';
import { cpSync, existsSync, globSync, rmSync, statSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';

import { packagePath } from '../../../src/core/base/package-path.ts';
import { cliEnvironment } from '../../support/cli.ts';
import { isNoBytecode } from '../../support/installed-omnikv.ts';
import { patiently } from '../../support/patient-timeout.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

it('a killed node leaves bytecode that the next one accepts, and none without the directory', async () => {
  const cluster = new TempCluster('cluster');
  onTestFinished(() => cluster.dispose());
  const installed = (path: string) => cluster.path('../omnikv', path);
  for (const name of ['bin', 'dist', 'templates', 'package.json', 'oclif.manifest.json'])
    cpSync(packagePath(name), installed(name), { recursive: true, filter: isNoBytecode });
  const startAndCrash = async () => {
    const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
    await execa(process.execPath, [installed('bin/run.js'), ...patiently(['start'])], options);
    await cluster.ok('crash', '1');
  };
  // Node.js replaces a file that it rejects, which gives the name a new inode.
  const inodes = () => globSync(installed('dist/cache/v*/*')).map((path) => statSync(path).ino);
  await cluster.ok('init', '--nodes', '1');

  await startAndCrash();
  const first = inodes();
  // Each set of V8 flags has a directory: one for the command, and one for the node.
  expect(
    new Set(globSync(installed('dist/cache/v*/*')).map((path) => path.split('/').at(-2))).size,
  ).toBe(2);
  await startAndCrash();
  expect(inodes()).toEqual(expect.arrayContaining(first));

  rmSync(installed('dist/cache'), { recursive: true });
  await startAndCrash();
  expect(existsSync(installed('dist/cache'))).toBe(false);
});
