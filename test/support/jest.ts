/** Finds Jest and other tools in test/redis-clients/, where their many packages do not slow down the root's `npm ci`. */

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

function installed(name: string): string {
  const path = join(import.meta.dirname, '../redis-clients/node_modules', name);
  if (!existsSync(path)) throw new Error(`${name} is missing: run node scripts/redis-clients.js`);
  return path;
}

export const requireInstalled = (name: string) => createRequire(import.meta.url)(installed(name));
export const jestProgram = (): string => installed('jest/bin/jest.js');
export const jsdomEnvironment = (): string => installed('jest-environment-jsdom');
