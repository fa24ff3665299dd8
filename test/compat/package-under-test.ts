import { join, resolve } from 'node:path';

/** Set OMNIKV_PACKAGE to a built checkout of the supported release to record what that release does. */
export const PACKAGE = resolve(process.env.OMNIKV_PACKAGE ?? join(import.meta.dirname, '../..'));
export const IS_RECORDING = process.env.OMNIKV_RECORD !== undefined;
export const IS_OWN_PACKAGE = process.env.OMNIKV_PACKAGE === undefined;

export function releaseFile(release: string, name: string): string {
  return join(import.meta.dirname, 'releases', release, name);
}
