/** Helpers for tests that install the package with npm, as a user would. */

import { execa } from 'execa';
import { cpSync, globSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

import { readRoot, ROOT } from '../style/sources.ts';
import { cliEnvironment } from './cli.ts';

/** Runs a program without the variables that `npm run` sets, and returns its standard output. */
export async function runAsUser(
  file: string,
  args: readonly string[],
  cwd: string,
): Promise<string> {
  const variables = Object.entries(cliEnvironment()).filter(([name]) => !name.startsWith('npm_'));
  // npm may use only its cache, which `npm ci` has filled.
  const env = { ...Object.fromEntries(variables), npm_config_offline: 'true' };
  return (await execa(file, args, { cwd, env, extendEnv: false })).stdout;
}

/** Other tests add and rename files in the compile cache while a test copies dist/. */
export const isNoBytecode = (path: string): boolean => !path.includes('/dist/cache/v');

/**
 * Packs a copy that cannot build, because a rebuild would remove dist/ under the other tests. The
 * copy omits the folders that `files` does not name, which have hundreds of megabytes.
 */
export async function packCopy(copy: string): Promise<string> {
  const { files } = JSON.parse(readRoot('package.json')) as { readonly files: string[] };
  const atRoot = readdirSync(ROOT, { withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== '.git')
    .map(({ name }) => name);
  const listed = globSync(
    files.filter((entry) => !entry.startsWith('!')),
    { cwd: ROOT },
  );
  for (const path of [...atRoot, ...listed])
    cpSync(join(ROOT, path), join(copy, path), { recursive: true, filter: isNoBytecode });
  // A checkout in which Compose has run holds this secret, which the tarball must omit.
  writeFileSync(join(copy, 'deploy/.env'), 'OMNIKV_TOKEN=secret\n');
  return join(copy, await runAsUser('npm', ['pack', '--silent'], copy));
}

/** Installs into a new global prefix, and returns the path of the `omnikv` command. */
export async function installGlobally(source: string, prefix: string): Promise<string> {
  mkdirSync(prefix, { recursive: true });
  await runAsUser(
    'npm',
    ['install', '-g', '--install-links', '--allow-git=root', '--prefix', prefix, source],
    prefix,
  );
  return join(prefix, 'bin/omnikv');
}

/** Installs into a new project, and returns the path of the `omnikv` command. */
export async function installInProject(source: string, project: string): Promise<string> {
  mkdirSync(project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  writeFileSync(join(project, '.npmrc'), 'allow-git=root\n');
  await runAsUser('npm', ['install', '--no-audit', source], project);
  return join(project, 'node_modules/.bin/omnikv');
}

/** Creates a cluster in a new directory, writes to it, and crashes and recovers a node. */
export async function expectWorkingCluster(command: string, directory: string): Promise<void> {
  mkdirSync(directory, { recursive: true });
  const omnikv = (line: string) => runAsUser(command, line.split(' '), directory);
  await omnikv('init --nodes 3');
  try {
    await omnikv('start');
    await omnikv('put key 5');
    expect(await omnikv('get key')).toBe('5');
    await omnikv('crash 2');
    await omnikv('recover 2');
    expect(await omnikv('get key')).toBe('5');
  } finally {
    await omnikv('destroy --yes');
  }
}
