/** A real redis-server, which is the reference for omnikv's replies. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

import type { ProtocolVersion } from '../../../../../src/features/redis/engine/model/reply.ts';
import { untilListening } from '../../../../support/until.ts';
import { SocketExchange, type Exchange } from './exchange.ts';

/**
 * omnikv words errors as 7.0 does. Whatever is newer than 7.2 follows 8, or Valkey 9
 * if Redis lacks it. The numbers and the variables of scripts follow 7.4.
 */
export type RedisVersion = '7.0' | '7.2' | '7.4' | '8' | 'valkey';

/** Searches the whole PATH. On other processors, Redis's long double has another precision. */
function findServer(version: RedisVersion): string | undefined {
  if (process.arch !== 'x64') return undefined;
  const [name, number] = version === 'valkey' ? ['valkey-server', '9'] : ['redis-server', version];
  return (process.env.PATH ?? '')
    .split(delimiter)
    .map((directory) => join(directory, name))
    .filter((path) => existsSync(path))
    .find((path) => String(spawnSync(path, ['--version']).stdout).includes(`v=${number}.`));
}

export function hasRedis7(version: RedisVersion = '7.0'): boolean {
  return findServer(version) !== undefined;
}

/** Runs `use` with one connection to an empty server. */
export async function withRealRedis<Result>(
  protocol: ProtocolVersion,
  use: (redis: Exchange, socketPath: string) => Promise<Result>,
  version: RedisVersion = '7.0',
): Promise<Result> {
  const program = findServer(version);
  if (program === undefined) {
    throw new Error(`this needs redis-server ${version} for x86-64 on the PATH`);
  }
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-redis-'));
  const path = join(directory, 'redis.sock');
  const settings = ['--port', '0', '--unixsocket', path, '--dir', directory, '--save', ''];
  // SORT with ALPHA follows the locale.
  const env = { ...process.env, LC_ALL: 'C' };
  const server = spawn(program, settings, { stdio: 'ignore', env });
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
