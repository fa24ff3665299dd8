/**
 * Finds the private files that the `files` of a public `package.json` match. Each package manager lets
 * some such entries override the ignore files, so no ignore line can protect those files.
 */

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import * as z from 'zod/mini';

import { attempt, OmnikvError } from '../../base/errors.ts';
import { printable } from '../../base/text.ts';
import { textOf } from './cluster-files.ts';
import { projectsAround, realPathOf } from './ignore-files.ts';

/** Only a package that has a name and is not private can be published. */
const MANIFEST = z.object({
  name: z.string(),
  private: z.optional(z.literal(false)),
  files: z.array(z.string()),
});

const DECLARED_MANAGER = z.object({ packageManager: z.string() });
const OTHER_LOCK_FILES = ['package-lock.json', 'pnpm-lock.yaml', 'bun.lock', 'bun.lockb'];

export const LISTING_REMEDIES = [
  'Narrow or remove the entry, or use a place outside the package: --dir for a cluster, or another path for a key or a backup.',
  'If you never publish this package, add "private": true to its package.json.',
];

/** Call this before the files are created. Entries match files, so name an example for each folder. */
export async function requireUnlisted(files: readonly string[]): Promise<void> {
  const listing = await findListing(files);
  if (listing !== undefined)
    throw new OmnikvError('OMNIKV_USAGE', listing, { suggestions: LISTING_REMEDIES });
}

/** Returns a sentence about the first file that a package would publish. */
export async function findListing(files: readonly string[]): Promise<string | undefined> {
  for (const file of files.map(realPathOf)) {
    for (const root of projectsAround(dirname(file))) {
      const [manifest, name] = [join(root, 'package.json'), relative(root, file)];
      const entries = parse(MANIFEST, manifest)?.files ?? [];
      const publishing = (entry: string, cause = '') =>
        printable(`the entry "${entry}" in "files" of ${manifest} would publish ${name}${cause}`);
      const entry = await findEntry(entries, name);
      if (entry !== undefined) return publishing(entry);
      const negated = entries.find((each) => each.startsWith('!'));
      if (negated !== undefined && usesYarn1(root))
        return publishing(negated, ', because Yarn 1 packs the whole project for a negated entry');
    }
  }
  return undefined;
}

/**
 * An entry also matches all that is below a folder, and one without a slash matches a file at any
 * depth. A negated entry excludes nothing here, because pnpm and Yarn 1 pack files despite one.
 */
async function findEntry(entries: readonly string[], name: string): Promise<string | undefined> {
  if (entries.length === 0) return undefined;
  const { minimatch } = await import('minimatch');
  return entries.find((entry) => {
    const glob = entry.replaceAll(/^\.(?:\/|$)|^\/|\/$/g, '') || '**';
    const options = { dot: true, nocomment: true, nonegate: true };
    const globs = [glob, `${glob}/**`, ...(entry.includes('/') ? [] : [`**/${glob}`])];
    return globs.some((each) => minimatch(name, each, options));
  });
}

/** The nearest directory that shows its package manager decides, which for a workspace is the root. */
function usesYarn1(root: string): boolean {
  for (const directory of projectsAround(root)) {
    const declared = parse(DECLARED_MANAGER, join(directory, 'package.json'))?.packageManager;
    if (declared !== undefined) return declared.startsWith('yarn@1.');
    const lock = textOf(join(directory, 'yarn.lock'));
    // Bun can write a lock file in the format of Yarn 1, with a further comment.
    if (lock !== '') return /^# yarn lockfile v1/m.test(lock) && !/^# bun /m.test(lock);
    // Only Yarn 1 writes this file, also in a project that keeps no lock file.
    if (existsSync(join(directory, 'node_modules/.yarn-integrity'))) return true;
    if (OTHER_LOCK_FILES.some((name) => existsSync(join(directory, name)))) return false;
  }
  return false;
}

function parse<Fields>(schema: z.ZodMiniType<Fields>, manifest: string): Fields | undefined {
  // `trim` also removes a byte order mark.
  return attempt(() => schema.parse(JSON.parse(textOf(manifest).trim())));
}
