/** Locates the files that ship with omnikv, whether this code runs from src/ or from a bundle. */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { OmnikvError } from './errors.ts';

let root: string | undefined;

/** Returns the absolute form of a path that is relative to omnikv's package.json. */
export function packagePath(path: string): string {
  // A user's bundler leaves `import.meta` empty if it writes CommonJS.
  const url = import.meta.url as string | undefined;
  if (url === undefined) throw bundledError();
  root ??= findRoot(dirname(fileURLToPath(url)));
  return join(root, path);
}

/** Reads omnikv's version from package.json. */
export function readVersion(): string {
  const manifest = readFileSync(packagePath('package.json'), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

function findRoot(directory: string): string {
  if (existsSync(join(directory, 'package.json'))) return directory;
  const parent = dirname(directory);
  if (parent === directory) throw bundledError();
  return findRoot(parent);
}

function bundledError(): OmnikvError {
  const message = "this call needs the files of omnikv's package, which a bundle does not contain";
  return new OmnikvError('OMNIKV_UNSUPPORTED_PLATFORM', message, {
    suggestions: ['Leave omnikv out of the bundle, as with --external:omnikv in esbuild.'],
  });
}
