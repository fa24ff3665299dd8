import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Locates an unbundled module in a built checkout. Older commits keep these modules in dist/. */
export function moduleUrl(checkoutPath: string, path: string, olderPath = path): string {
  const folder = existsSync(join(checkoutPath, 'scripts/build')) ? 'build/src' : 'dist';
  const isOlder = !existsSync(join(checkoutPath, folder, path));
  return pathToFileURL(join(checkoutPath, folder, isOlder ? olderPath : path)).href;
}
