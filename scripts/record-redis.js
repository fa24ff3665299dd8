/**
 * Records the replies of Redis with which the tests compare omnikv, and first installs the servers
 * that are missing. Further arguments go to Vitest.
 */

import { execa } from 'execa';

import { inRoot } from './build/files.js';
import { providePrograms } from './release/programs.ts';

const UNAVAILABLE = 69;
const SERVERS = [
  'redis-server-7.0',
  'redis-server-7.2',
  'redis-server-7.4',
  'redis-server-8',
  'valkey-server',
];
const FILES = ['differential.system', 'scripting.system', 'command-table.system'];

const { path, missing } = await providePrograms(SERVERS);
if (missing.length > 0) {
  process.stderr.write(`${missing.join('\n')}\n`);
  process.exit(UNAVAILABLE);
}
const args = ['vitest', 'run', '--project', 'system', ...FILES, ...process.argv.slice(2)];
const env = { PATH: path, OMNIKV_RECORD: '1' };
const { exitCode } = await execa('npx', args, {
  cwd: inRoot('.'),
  env,
  stdio: 'inherit',
  reject: false,
});
process.exitCode = exitCode ?? 1;
