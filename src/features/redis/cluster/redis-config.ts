/** Reads `config/redis.toml`, the settings of the Redis gateway, and the flags that override it. */

import * as z from 'zod/mini';

import { isWildcard, readTcpEndpoint } from '../../../core/base/endpoint.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import {
  ALLOWED_HTTP_ADDRESS,
  parseHttpAddress,
  type HttpAddress,
} from '../../../core/config/http-address.ts';
import {
  parsedText,
  pathIn,
  SWITCH,
  textWhere,
  whole,
  type Settings,
} from '../../../core/base/settings/setting.ts';
import {
  readSettingFlags,
  readSettingsFile,
  withSurvivingPaths,
  type SettingFlags,
} from '../../../core/config/settings-file.ts';
import type { REDIS_KEYS } from './gateway-files.ts';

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

/** A relative path starts at `directory`. */
function settingsIn(
  directory: string,
): Settings<RedisConfig, { key: (typeof REDIS_KEYS)[number] }> {
  return {
    port: { key: 'port', ...whole(1_024, 65_535) },
    passwordFile: { key: 'password_file', ...pathIn(directory) },
    noPassword: { key: 'no_password', ...SWITCH },
    listen: {
      key: 'listen',
      ...textWhere('"HOST:PORT" or "[IPV6]:PORT", such as "[::]:6379"', isAddress),
    },
    advertise: {
      key: 'advertise',
      ...textWhere('"HOST" or "HOST:PORT", with a host that clients can dial', isDialable),
    },
    names: {
      key: 'names',
      schema: z.array(parsedText('', hostOfName).schema).check(z.maxLength(MAX_NAMES)),
      allowed: `a list of up to ${MAX_NAMES} host names or IP addresses, without ports`,
    },
    tls: { key: 'tls', ...SWITCH },
    certificateFile: { key: 'certificate_file', ...pathIn(directory) },
    keyFile: { key: 'key_file', ...pathIn(directory) },
    masterName: {
      key: 'master_name',
      schema: z.string().check(z.regex(/^[\w.-]{1,64}$/)),
      allowed: '1 to 64 letters, digits, dots, hyphens and underscores',
    },
    clusterMode: { key: 'cluster_mode', ...SWITCH },
    http: { key: 'http', ...parsedText(ALLOWED_HTTP_ADDRESS, parseHttpAddress) },
  };
}

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readRedisConfig(cluster: {
  readonly layout: ClusterLayout;
  readonly fileSystem: FileSystem;
}): RedisConfig | undefined {
  const { layout, fileSystem } = cluster;
  const file = { fileSystem, path: layout.redisConfigFile, name: 'config/redis.toml' };
  const config = readSettingsFile(settingsIn(layout.directory), file);
  return config && withSurvivingFiles(layout, config);
}

export function withSurvivingFiles(layout: ClusterLayout, config: RedisConfig): RedisConfig {
  return withSurvivingPaths(layout, config, ['passwordFile', 'certificateFile', 'keyFile']);
}

/** Returns only the settings that were given. Throws `OMNIKV_USAGE`. */
export function readRedisFlags(flags: SettingFlags<RedisConfig>, directory: string): RedisConfig {
  return readSettingFlags(settingsIn(directory), flags);
}

function isAddress(text: string): boolean {
  return typeof readTcpEndpoint(text) !== 'string';
}

function isDialable(text: string): boolean {
  return dialableHost(text) !== undefined;
}

function dialableHost(text: string): string | undefined {
  const endpoint = readTcpEndpoint(text);
  return typeof endpoint === 'string' || isWildcard(endpoint) ? undefined : endpoint.host;
}

function hostOfName(name: string): string | undefined {
  // In brackets, a name with a port is not an address, and is rejected.
  return dialableHost(name.includes(':') ? `[${name.replace(/^\[(.*)\]$/, '$1')}]` : name);
}
