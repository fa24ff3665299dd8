/** Gives a directory's Redis gateway a port of 127.0.0.1 and a password, for `start --redis` and `join --redis`. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';

import { createKeyFile } from '../../../io/certificates/index.js';
import { DEFAULT_REDIS_PORT, readRedisConfig } from '../../../io/config/redis-config.js';
import { readTemplate } from '../../../io/config/templates.js';
import { tcpEndpoint } from '../../../base/endpoint.js';
import { requireOwner } from '../../../io/platform/node/ownership.js';
import { bind } from '../../../io/transport/port/bind.js';
import { reading, writeFileAtomically } from '../directory/cluster-files.js';
import type { Cluster } from '../directory/find-cluster.js';
import { findGateway, type PlacedCluster } from './gateway-record.js';

const PASSWORD_FILE = 'config/gateway.password';

/**
 * Edits `config/redis.toml`, and returns the path of the password's file. A configured password is
 * kept. Throws `OMNIKV_PORT_IN_USE` or `OMNIKV_INVALID_CONFIG`, and then changes nothing.
 */
export async function configureLocalPort(cluster: Cluster, port: number): Promise<string> {
  const { layout, fileSystem, pids } = cluster;
  requireOwner(layout, pids);
  const config = readRedisConfig(cluster);
  await chooseLocalPort(cluster, port);
  const path = layout.redisConfigFile;
  let text =
    config === undefined
      ? readTemplate(fileSystem, 'redis.toml')
      : new TextDecoder().decode(reading(path, () => fileSystem.readFile(path)));
  text = withSetting(text, 'port', String(port));
  const passwordFile = config?.passwordFile ?? join(layout.directory, PASSWORD_FILE);
  if (config?.passwordFile === undefined) {
    createKeyFile(passwordFile, `${randomBytes(16).toString('hex')}\n`);
    text = withSetting(text, 'password_file', `"${PASSWORD_FILE}"`);
  }
  writeFileAtomically(fileSystem, path, new TextEncoder().encode(text));
  return passwordFile;
}

/**
 * Returns `wanted`, or else the configured port, or else 6379. Throws `OMNIKV_PORT_IN_USE` if any
 * program but the directory's gateway listens there, or `OMNIKV_INVALID_CONFIG`.
 */
export async function chooseLocalPort(
  cluster: PlacedCluster,
  wanted: number | undefined,
): Promise<number> {
  const configured = readRedisConfig(cluster)?.port;
  const port = wanted ?? configured ?? DEFAULT_REDIS_PORT;
  if ((await findGateway(cluster))?.port !== port) await requireFree(port);
  return port;
}

async function requireFree(port: number): Promise<void> {
  const server = createServer((socket) => socket.destroy());
  const remedy = 'Choose another port, or stop the program that uses this one.';
  await bind(server, tcpEndpoint('127.0.0.1', port), { remedy, isClosed: () => false });
  await once(server.close(), 'close');
}

/** Replaces the key's line, or else its example in a comment. The file has no tables. */
function withSetting(text: string, key: string, value: string): string {
  const line = `${key} = ${value}`;
  const patterns = [`^[ \\t]*["']?${key}["']?[ \\t]*=.*$`, `^# ${key} = .*$`];
  const found = patterns.map((source) => new RegExp(source, 'm')).find((each) => each.test(text));
  return found === undefined ? `${text.trimEnd()}\n${line}\n` : text.replace(found, line);
}
