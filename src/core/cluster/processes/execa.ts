/**
 * Loaded only when something is spawned, and as a single file, because the build bundles the
 * package.
 */

export { execa } from 'execa';
