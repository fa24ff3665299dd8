/** Finds the files that a test names: its imports, and the programs and pages that it reads by path. */

import { readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { inRoot } from '../build/files.js';

/** A string that could be a path, or the folder in front of a template's first placeholder. */
const PATH = /['"`](?:([\w./-]+\.\w+)['"`]|([\w./-]+\/)[\w.-]*\$\{)/g;
/** The source is selected by folder, so its imports are not followed. */
const FOLLOWED = /^(?!src\/|dist\/|build\/|bin\/|.*node_modules\/).*\.[cm]?[jt]s$/;

const namesByFile = new Map();

function exists(path) {
  try {
    return statSync(inRoot(path)).isDirectory() === path.endsWith('/');
  } catch {
    return false;
  }
}

function namedIn(file) {
  if (!namesByFile.has(file)) {
    const paths = [...readFileSync(inRoot(file), 'utf8').matchAll(PATH)]
      .map(([, path, folder]) => path ?? folder)
      .flatMap((path) => [join(dirname(file), path), join(path)])
      .flatMap((path) => [path, path.replace(/\.js$/, '.ts')]);
    namesByFile.set(
      file,
      paths.filter((path) => /^\w/.test(path) && exists(path)),
    );
  }
  return namesByFile.get(file);
}

/** Paths from the root. One that ends with a slash stands for a whole folder. */
export function filesUsedBy(file, isFollowed = () => true) {
  const used = new Set([file]);
  for (const each of used) {
    if (!FOLLOWED.test(each) || !isFollowed(each)) continue;
    for (const path of namedIn(each)) used.add(path);
  }
  return [...used];
}

/** The files of test/ that these tests name, except those that the configuration loads for all tests. */
export function helpersOf(testFiles) {
  const shared = filesUsedBy('vitest.config.ts', (path) => !path.includes('.test.'));
  const used = testFiles.flatMap((file) => filesUsedBy(file));
  return new Set(used.filter((path) => path.startsWith('test/') && !shared.includes(path)));
}
