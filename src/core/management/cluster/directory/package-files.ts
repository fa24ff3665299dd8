/**
 * Finds the private files that the `files` of a public `package.json` match. Each package manager lets
 * some such entries override the ignore files, so no ignore line can protect those files.
 */

import { dirname, join, relative } from 'node:path';
import * as z from 'zod/mini';

import { attempt, OmnikvError } from '../../../base/errors.js';
import { printable } from '../../../base/text.js';
import { textOf } from './cluster-files.js';
import { projectsAround, realPathOf } from './ignore-files.js';

/** Only a package that has a name and is not private can be published. */
const MANIFEST = z.object({
  name: z.string(),
  private: z.optional(z.literal(false)),
  files: z.array(z.string()),
});

export const LISTING_REMEDIES = [
  'Narrow the entry, or use a place that it does not match: --dir for a cluster, or another path for a key or a backup.',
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
      const entry = await findEntry(entriesOf(manifest), name);
      if (entry !== undefined)
        return printable(`the entry "${entry}" in "files" of ${manifest} would publish ${name}`);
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

function entriesOf(manifest: string): readonly string[] {
  // `trim` also removes a byte order mark.
  return attempt(() => MANIFEST.parse(JSON.parse(textOf(manifest).trim())).files) ?? [];
}
