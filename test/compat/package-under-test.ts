import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Set OMNIKV_PACKAGE and OMNIKV_RELEASE to run a release's own files against its own build. */
export const PACKAGE = resolve(process.env.OMNIKV_PACKAGE ?? join(import.meta.dirname, '../..'));

export const RELEASES = readdirSync(join(import.meta.dirname, 'releases')).filter(
  (release) => release === (process.env.OMNIKV_RELEASE ?? release),
);

export function releaseFile(release: string, name: string): string {
  return join(import.meta.dirname, 'releases', release, name);
}
