/** A real redis-server, which is the reference for omnikv's replies. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { ProtocolVersion } from '../../../src/core/keyspace/model/reply.js';
import { untilListening } from '../../support/until.js';
import { SocketExchange, type Exchange } from './exchange.js';

/**
 * Later versions of Redis word a few errors differently, and print doubles with fewer digits. On other
 * processors, Redis's long double has another precision.
 */
export function hasRedis7(): boolean {
  const version = String(spawnSync('redis-server', ['--version']).stdout);
  return version.includes('v=7.0.') && process.arch === 'x64';
}

/** Runs `use` with one connection to an empty server. */
export async function withRealRedis<Result>(
  protocol: ProtocolVersion,
  use: (redis: Exchange, socketPath: string) => Promise<Result>,
): Promise<Result> {
  if (!hasRedis7()) throw new Error('this needs redis-server 7.0 for x86-64 on the PATH');
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-redis-'));
  const path = join(directory, 'redis.sock');
  const settings = ['--port', '0', '--unixsocket', path, '--dir', directory, '--save', ''];
  // SORT with ALPHA follows the locale.
  const env = { ...process.env, LC_ALL: 'C' };
  const server = spawn('redis-server', settings, { stdio: 'ignore', env });
  const exited = once(server, 'exit');
  let connection: SocketExchange | undefined;
  try {
    await untilListening(path);
    connection = await SocketExchange.open(path, protocol);
    return await use(connection.exchange, path);
  } finally {
    connection?.close();
    server.kill('SIGKILL');
    await exited;
    await rm(directory, { recursive: true });
  }
}
