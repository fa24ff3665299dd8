/** Gives a directory's Redis gateway a port and a password, for `start --redis` and `join --redis`. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

import { decodeLeniently } from '../../../core/base/text/decode.ts';
import { createKeyFile } from '../../hosts/certificates/index.ts';
import { DEFAULT_REDIS_PORT, readRedisConfig, type RedisConfig } from './redis-config.ts';
import { readTemplate } from '../../../core/config/templates.ts';
import { parseTcpEndpoint, tcpEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import { bind } from '../../hosts/port/bind.ts';
import { readIfThere, writeSettings } from '../../../core/cluster/directory/cluster-files.ts';
import type { Cluster, Place } from '../../../core/cluster/directory/cluster-handle.ts';
import { writeIgnoreFiles } from '../../../core/cluster/directory/ignore-files.ts';
import { requireGatewayNames } from './gateway-files.ts';
import { requireNames } from '../../../core/cluster/directory/own-files.ts';
import { requireUnlisted } from '../../../core/cluster/directory/package-files.ts';
import { gatewayNetwork } from './gateway-network.ts';
import { findGateway } from './gateway-record.ts';

const PASSWORD_FILE = 'config/gateway.password';

/** What `--redis` and its companions ask for. The configured port and mode stay unless they are given. */
export type WantedPort = Pick<RedisConfig, 'port' | 'listen' | 'noPassword' | 'clusterMode'>;

export interface ConfiguredPort {
  /** The address that clients dial. */
  readonly endpoint: TcpEndpoint;
  readonly hasTls: boolean;
  /** Undefined if clients need no password. */
  readonly passwordFile: string | undefined;
  readonly isChanged: boolean;
}

/**
 * Edits `config/redis.toml`. A configured password is kept. Throws `OMNIKV_PORT_IN_USE` or
 * `OMNIKV_INVALID_CONFIG`, and then changes nothing.
 */
export async function configurePort(cluster: Cluster, wanted: WantedPort): Promise<ConfiguredPort> {
  const { layout, fileSystem, pids } = cluster;
  requireOwner(layout, pids);
  const config = await planPort(cluster, wanted);
  const network = gatewayNetwork(config, cluster);
  const path = layout.redisConfigFile;
  const stored = readIfThere(fileSystem, path, decodeLeniently);
  const before = stored ?? readTemplate(fileSystem, 'redis.toml');
  let text = withSetting(before, 'port', config.port);
  text = withSetting(text, 'no_password', config.noPassword);
  // The key becomes a comment when the mode is off.
  text = withSetting(text, 'cluster_mode', config.clusterMode === true ? true : undefined);
  if (wanted.listen !== undefined) text = withSetting(text, 'listen', wanted.listen);
  const passwordFile =
    config.noPassword === true
      ? undefined
      : (config.passwordFile ?? join(layout.directory, PASSWORD_FILE));
  if (passwordFile !== undefined && config.passwordFile === undefined) {
    writeIgnoreFiles(cluster);
    createKeyFile(passwordFile, `${randomBytes(16).toString('hex')}\n`);
    text = withSetting(text, 'password_file', PASSWORD_FILE);
  }
  if (text !== stored) writeSettings(fileSystem, path, text);
  const served = wanted.listen === undefined && config.port !== undefined ? undefined : network;
  const endpoint = served?.advertise ?? tcpEndpoint('127.0.0.1', config.port);
  return { endpoint, hasTls: served?.tls !== undefined, passwordFile, isChanged: text !== before };
}

/**
 * Returns the configuration with the wanted port, or else with its own, or else with 6379. Throws
 * `OMNIKV_PORT_IN_USE` if any program but the directory's gateway listens there, and
 * `OMNIKV_CLUSTER_EXISTS` if another program has one of the gateway's files. Throws `OMNIKV_USAGE` if a
 * package would publish a new secret.
 */
export async function planPort(cluster: Place, wanted: WantedPort): Promise<RedisConfig> {
  const { layout } = cluster;
  requireGatewayNames(cluster);
  const stored = readRedisConfig(cluster) ?? {};
  if (wanted.noPassword !== true && stored.passwordFile === undefined) {
    requireNames(cluster, [join(layout.directory, PASSWORD_FILE)]);
    await requireUnlisted([join(layout.directory, PASSWORD_FILE)]);
  }
  // A gateway beyond loopback creates the authority, for its certificate.
  if (wanted.listen !== undefined && !existsSync(layout.authorityFile))
    await requireUnlisted([layout.authorityKeyFile]);
  const endpointOf = ({ port, listen }: WantedPort): TcpEndpoint | undefined => {
    if (port !== undefined) return tcpEndpoint('127.0.0.1', port);
    return listen === undefined ? undefined : parseTcpEndpoint(listen, DEFAULT_REDIS_PORT);
  };
  const endpoint = endpointOf(wanted) ?? endpointOf(stored);
  if (endpoint === undefined)
    return await planPort(cluster, { ...wanted, port: DEFAULT_REDIS_PORT });
  const running = await findGateway(cluster);
  const ownPorts = running && [running.port, endpointOf({ listen: stored.listen })?.port];
  if (ownPorts?.includes(endpoint.port) !== true) await requireFree(endpoint);
  const replacesPort = wanted.listen !== undefined && stored.port === endpoint.port;
  return { ...stored, noPassword: undefined, ...(replacesPort && { port: undefined }), ...wanted };
}

async function requireFree(endpoint: TcpEndpoint): Promise<void> {
  const server = createServer((socket) => socket.destroy());
  const remedy = 'Choose another port, or stop the program that uses this one.';
  await bind(server, endpoint, { remedy, isClosed: () => false });
  await once(server.close(), 'close');
}

/**
 * Replaces the key's line, or else its example in a comment. Without a value, the line becomes a
 * comment. The file has no tables.
 */
function withSetting(
  text: string,
  key: string,
  value: string | number | boolean | undefined,
): string {
  const setting = new RegExp(`^[ \\t]*["']?${key}["']?[ \\t]*=.*$`, 'm');
  if (value === undefined) return text.replace(setting, '# $&');
  const line = `${key} = ${JSON.stringify(value)}`;
  const found = [setting, new RegExp(`^# ${key} = .*$`, 'm')].find((each) => each.test(text));
  return found === undefined ? `${text.trimEnd()}\n${line}\n` : text.replace(found, line);
}
