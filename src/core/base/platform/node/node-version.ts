import { OmnikvError } from '../../errors.ts';
import { otherRuntime } from './other-runtime.ts';

/** The oldest supported major version, as in `engines` of package.json and in bin/run.js. */
export const OLDEST_NODE = 26;

export function isSupportedNode(version: string): boolean {
  return Number.parseInt(version, 10) >= OLDEST_NODE;
}

/**
 * Throws `OMNIKV_UNSUPPORTED_PLATFORM` on a Node.js that is too old. The library checks when it is
 * loaded, because npm only warns about `engines`, and a missing built-in would fail in the middle of
 * a call. The programs that omnikv spawns check too, because a running process of an earlier release
 * starts them with its own Node.js once the package has been upgraded.
 */
export function requireNode(): void {
  const version = process.versions.node;
  if (isSupportedNode(version) || otherRuntime() !== undefined) return;
  const message = `omnikv needs Node.js ${OLDEST_NODE} or later, but ${process.execPath} is ${version}`;
  throw new OmnikvError('OMNIKV_UNSUPPORTED_PLATFORM', message, {
    suggestions: [`Install Node.js ${OLDEST_NODE}, and run this program with it.`],
  });
}
