import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Locates an unbundled module in a built checkout. Older commits keep these modules in dist/. */
export function moduleUrl(checkoutPath: string, path: string): string {
  const folder = existsSync(join(checkoutPath, 'scripts/build')) ? 'build/src' : 'dist';
  return pathToFileURL(join(checkoutPath, folder, path)).href;
}
