import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';

import { packagePath } from '../../../../src/core/base/package-path.ts';
import { systemError } from '../../../../src/core/base/system-error.ts';
import { OLDEST_NODE } from '../../../../src/core/base/platform/node/node-version.ts';
import { firstNodeOf } from '../../../../src/core/base/platform/programs/find-node.ts';
import {
  EXEC_PROGRAM,
  findPackageLink,
} from '../../../../src/core/base/platform/programs/own-programs.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

const directory = suiteDirectory();
const at = (path: string) => join(directory, path);

function script(name: string, text: string): string {
  writeFileSync(at(name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return at(name);
}

it('finds the Node.js behind a shim, and skips those that are missing, broken, old or relative', async () => {
  const unusable = [
    at('missing'),
    directory,
    script('broken', 'exit 126'),
    script('old', 'echo v25.9.0 /old/node'),
    relative('.', process.execPath),
  ];
  expect(await firstNodeOf(unusable)).toBeUndefined();
  const shim = script('shim', `echo Using a version; '${process.execPath}' "$@"`);
  expect(await firstNodeOf([...unusable, shim])).toEqual({
    node: process.execPath,
    version: process.versions.node,
  });
  expect(readFileSync(packagePath('package.json'), 'utf8')).toContain(`">=${OLDEST_NODE}"`);
});

it('lets a waiting shell find its program after a deployment', () => {
  const LINKED_SCRIPT = script('linked.js', 'console.log(process.argv[2])');
  const env = {
    NODE: at('gone'),
    SCRIPT: at('gone'),
    LINKED_SCRIPT,
    PATH: dirname(process.execPath),
  };
  expect(String(execFileSync('/bin/sh', ['-c', `${EXEC_PROGRAM} word`], { env }))).toBe('word\n');
});

describe('the link to the package', () => {
  const root = at('r1/node_modules/omnikv');
  const find = (script: string, workingDirectory: string, shellDirectory: string) =>
    findPackageLink(root, {
      script: at(script),
      workingDirectory: at(workingDirectory),
      shellDirectory: at(shellDirectory),
      inherited: at('node_modules/omnikv'),
    });

  beforeAll(() => {
    for (const path of [root, at('node_modules/omnikv')]) mkdirSync(path, { recursive: true });
    symlinkSync('r1', at('current'));
    symlinkSync('current/node_modules/omnikv/bin/run.js', at('omnikv'));
  });

  it.each([
    ['current/node_modules/.bin/omnikv', '.', '.'],
    ['current/app.js', '.', '.'],
    ['omnikv', '.', '.'],
    ['r1/node_modules/.bin/omnikv', 'r1', 'current'],
  ])('is found from %s in %s', (...start) => {
    expect(find(...start)).toBe(at('current/node_modules/omnikv'));
  });

  it('is never another copy of omnikv', () => {
    expect(find('r1/app.js', '.', '.')).toBeUndefined();
  });
});

it("only a disk's own errors blame the disk", () => {
  const blamesDisk = (code: string) =>
    /disk|dmesg/.test(systemError(Object.assign(new Error(code), { code })).suggestions.join());
  expect(['EINVAL', 'ENXIO', 'ENOENT', 'EIO', 'ENOSPC'].filter(blamesDisk)).toEqual([
    'EIO',
    'ENOSPC',
  ]);
});
