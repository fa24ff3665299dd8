import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/**
 * Locates an unbundled module of this or another built checkout. Up to 0.11.0, Node cannot run the source,
 * and the build mirrors it into build/.
 */
export function moduleUrl(checkoutPath: string, source: string, mirrored: string): string {
  // The source comes first, because a checkout may still have the build/ of an earlier commit.
  const path = join(checkoutPath, source);
  return pathToFileURL(existsSync(path) ? path : join(checkoutPath, 'build/src', mirrored)).href;
}
