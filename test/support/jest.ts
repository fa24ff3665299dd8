/** Finds Jest in test/redis-clients/, where its many packages do not slow down the root's `npm ci`. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

function installed(name: string): string {
  const path = join(import.meta.dirname, '../redis-clients/node_modules', name);
  if (!existsSync(path)) throw new Error('Jest is missing: run node scripts/redis-clients.js');
  return path;
}

export const jestProgram = (): string => installed('jest/bin/jest.js');
export const jsdomEnvironment = (): string => installed('jest-environment-jsdom');
