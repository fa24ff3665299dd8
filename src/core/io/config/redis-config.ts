/** Reads `config/redis.toml`, the settings of the Redis gateway, and the flags that override it. */

import { isWildcard, readTcpEndpoint } from '../../base/endpoint.js';
import type { FileSystem } from '../platform/ports/index.js';
import type { ClusterLayout } from './cluster-layout.js';
import { ALLOWED_HTTP_ADDRESS, parseHttpAddress, type HttpAddress } from './http-address.js';
import {
  PATH,
  readSettingFlags,
  readSettingsFile,
  SWITCH,
  type SettingFlags,
  type Settings,
} from './settings-file.js';
import type { REDIS_KEYS } from './settings-keys.js';

export const DEFAULT_REDIS_PORT = 6_379;
const MAX_NAMES = 64;

/** Every value has been validated, and every path is absolute. */
export interface RedisConfig {
  readonly port?: number | undefined;
  readonly passwordFile?: string | undefined;
  /** Clients of a loopback port need not log in, as long as the cluster has no Redis users. */
  readonly noPassword?: boolean | undefined;
  readonly listen?: string | undefined;
  readonly advertise?: string | undefined;
  /** Further hosts for the certificate. An IPv6 address has no brackets. */
  readonly names?: readonly string[] | undefined;
  readonly tls?: boolean | undefined;
  readonly certificateFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly http?: HttpAddress | undefined;
  readonly masterName?: string | undefined;
  /** The gateways appear as a Redis Cluster of one shard. */
  readonly clusterMode?: boolean | undefined;
}

const SETTINGS: Settings<RedisConfig, (typeof REDIS_KEYS)[number]> = {
  port: {
    key: 'port',
    allowed: 'a whole number from 1024 to 65535',
    read: (value) => (isPort(value) ? value : undefined),
  },
  passwordFile: { key: 'password_file', ...PATH },
  noPassword: { key: 'no_password', ...SWITCH },
  listen: {
    key: 'listen',
    allowed: '"HOST:PORT" or "[IPV6]:PORT", such as "[::]:6379"',
    read: (value) => (isAddress(value) ? value : undefined),
  },
  advertise: {
    key: 'advertise',
    allowed: '"HOST" or "HOST:PORT", with a host that clients can dial',
    read: (value) => (dialableHost(value) === undefined ? undefined : (value as string)),
  },
  names: {
    key: 'names',
    allowed: `a list of up to ${MAX_NAMES} host names or IP addresses, without ports`,
    read: readNames,
  },
  tls: { key: 'tls', ...SWITCH },
  certificateFile: { key: 'certificate_file', ...PATH },
  keyFile: { key: 'key_file', ...PATH },
  masterName: {
    key: 'master_name',
    allowed: '1 to 64 letters, digits, dots, hyphens and underscores',
    read: (value) =>
      typeof value === 'string' && /^[\w.-]{1,64}$/.test(value) ? value : undefined,
  },
  clusterMode: { key: 'cluster_mode', ...SWITCH },
  http: {
    key: 'http',
    allowed: ALLOWED_HTTP_ADDRESS,
    read: (value) => (typeof value === 'string' ? parseHttpAddress(value) : undefined),
  },
};

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readRedisConfig(cluster: {
  readonly layout: ClusterLayout;
  readonly fileSystem: FileSystem;
}): RedisConfig | undefined {
  const { layout, fileSystem } = cluster;
  const file = { fileSystem, path: layout.redisConfigFile, name: 'config/redis.toml' };
  return readSettingsFile(SETTINGS, file, layout.directory);
}

/** Returns only the settings that were given. Throws `OMNIKV_USAGE`. */
export function readRedisFlags(flags: SettingFlags<RedisConfig>, directory: string): RedisConfig {
  return readSettingFlags(SETTINGS, flags, directory);
}

function isPort(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1_024 && value <= 65_535;
}

function isAddress(value: unknown): value is string {
  return typeof value === 'string' && typeof readTcpEndpoint(value) !== 'string';
}

function dialableHost(value: unknown): string | undefined {
  const endpoint = typeof value === 'string' ? readTcpEndpoint(value) : '';
  return typeof endpoint === 'string' || isWildcard(endpoint) ? undefined : endpoint.host;
}

function readNames(value: unknown): readonly string[] | undefined {
  if (!Array.isArray(value) || value.length > MAX_NAMES) return undefined;
  const hosts = value.map((name: unknown) => {
    if (typeof name !== 'string') return undefined;
    // In brackets, a name with a port is not an address, and is rejected.
    return dialableHost(name.includes(':') ? `[${name.replace(/^\[(.*)\]$/, '$1')}]` : name);
  });
  return hosts.every((host) => host !== undefined) ? hosts : undefined;
}
