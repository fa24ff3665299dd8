/** Builds the package and runs one benchmark: `npm run bench -- [NAME] [ARGUMENTS]`. */

import { pathToFileURL } from 'node:url';
import { execaNode } from 'execa';

import { inRoot } from './build/files.js';

/** The entry point of each benchmark in bench/. The default, main.ts, measures throughput. */
const BENCHMARKS = new Map([
  ['coordination', 'coordination/main'],
  ['core', 'core/main'],
  ['dashboard', 'dashboard'],
  ['failover', 'failover'],
  ['gate', 'gate/main'],
  ['growth', 'growth'],
  ['handle', 'handle'],
  ['hosts', 'hosts/main'],
  ['machine', 'machine/main'],
  ['members', 'members'],
  ['memory', 'memory'],
  ['partitions', 'partitions/main'],
  ['redis', 'redis/main'],
  ['redis-demo', 'redis/demo'],
  ['restart', 'restart'],
  ['snapshot', 'snapshot'],
  ['start', 'start'],
  ['sync', 'sync/main'],
  ['table', 'table/main'],
  ['throughput', 'table/throughput'],
]);

const entry = BENCHMARKS.get(process.argv[2]);
// The benchmark runs in this process, so it gets the signals and reads the remaining arguments.
if (entry !== undefined) process.argv.splice(2, 1);
await execaNode(inRoot('scripts/build/main.js'), { stdio: 'inherit' });
await import(pathToFileURL(inRoot(`build/bench/${entry ?? 'main'}.js`)).href);
