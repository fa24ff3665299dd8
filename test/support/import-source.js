import { enableCompileCache, flushCompileCache } from 'node:module';

/**
 * Imports a module of src/ into a program that tests start often. Stripping the types takes most of
 * such a start, and Node's compile cache keeps the result.
 */
export async function importSource(path) {
  enableCompileCache();
  const module = await import(new URL(`../../src/${path}`, import.meta.url));
  // Node writes the cache at the exit, which a killed process never reaches.
  flushCompileCache();
  return module;
}
