/** The cached builds of commits. scripts/ is JavaScript without types, so it is loaded by URL. */

interface BuiltCommits {
  readonly resolveCommit: (revision: string) => string | undefined;
  /** Returns the directory of the build, and builds the commit first if the cache lacks it. */
  readonly builtCommit: (commit: string) => string;
}

const MODULE = new URL('../../scripts/support/built-commit.ts', import.meta.url);

const { resolveCommit, builtCommit } = (await import(MODULE.href)) as BuiltCommits;

export { builtCommit };

export function commitOf(revision: string): string {
  const commit = resolveCommit(revision);
  if (commit === undefined) throw new Error(`${revision} is not a commit of this repository`);
  return commit;
}
