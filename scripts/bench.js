/** Builds the package and runs one benchmark: `npm run bench -- NAME [ARGUMENTS]`. */

import { existsSync, readdirSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { execaNode } from 'execa';

import { inRoot } from './build/files.js';

/** Each folder of bench/ that has a main.ts is a benchmark. */
const ENTRIES = new Map([
  ...readdirSync(inRoot('bench'))
    .filter((folder) => existsSync(inRoot(`bench/${folder}/main.ts`)))
    .map((folder) => [folder, `${folder}/main`]),
  ['redis-demo', 'redis/demo'],
]);
const USERS_OF_REDIS_CLIENTS = [
  'archive',
  'cloud',
  'dashboard',
  'import',
  'undo',
  'sessions',
  'slow-link',
  'large-store',
  'latency',
  'redis',
  'redis-demo',
  'steady',
  'sweep',
  'table',
];

// The benchmark runs in this process, so it gets the signals and reads the remaining arguments.
const [name] = process.argv.splice(2, 1);
if (!ENTRIES.has(name)) {
  const names = [...ENTRIES.keys()].join(', ');
  process.stderr.write(`Usage: npm run bench -- NAME [OPTIONS]\nThe benchmarks are ${names}.\n`);
  process.exit(2);
}
const run = (script) => execaNode(inRoot(script), { stdio: 'inherit' });
if (USERS_OF_REDIS_CLIENTS.includes(name)) await run('scripts/redis-clients.js');
await run('scripts/build/main.js');
await import(pathToFileURL(inRoot(`bench/${ENTRIES.get(name)}.ts`)).href);
