/** Combines flags, the environment and `config/redis.toml` into the settings of a Redis gateway. */

import { closeSync, openSync, readSync } from 'node:fs';

import { textOfFile } from '../../config/file-text.js';
import { readRedisConfig, type RedisConfig } from '../../config/redis-config.js';
import { OmnikvError } from '../../errors.js';
import { reading } from '../directory/cluster-files.js';
import type { Cluster } from '../directory/find-cluster.js';
import { gatewayNetwork, isLoopback, type GatewayNetwork } from './gateway-network.js';

export interface GatewaySettings {
  /** A port of 127.0.0.1, or 0 for any free one. */
  readonly port?: number | undefined;
  /** The password of the user `default`. */
  readonly password?: string | undefined;
  readonly network?: GatewayNetwork | undefined;
  /** The name under which Sentinel clients look for the cluster. */
  readonly masterName?: string | undefined;
}

const MAX_PASSWORD_BYTES = 1_024;
/** Other hosts can guess in parallel. A loopback port has no minimum, as in release 0.2.0. */
const MIN_NETWORK_PASSWORD_LENGTH = 16;
const GOOD_PASSWORD = 'This command prints a good password: openssl rand -hex 16';
const VARIABLE = 'OMNIKV_REDIS_PASSWORD';

/**
 * `flags` has only the settings that were given. Throws `OMNIKV_INVALID_CONFIG` and `OMNIKV_IO`.
 */
export function gatewaySettings(
  cluster: Cluster | undefined,
  flags: RedisConfig = {},
  { readsFile = true } = {},
): GatewaySettings {
  const config = { ...(cluster && readsFile ? readRedisConfig(cluster) : {}), ...flags };
  const { port, masterName } = config;
  const network = gatewayNetwork(config, cluster);
  const isExposed = network !== undefined && !isLoopback(network.listen);
  return { port, password: passwordOf(config, flags, isExposed), network, masterName };
}

function passwordOf(
  { port, passwordFile }: RedisConfig,
  flags: RedisConfig,
  isExposed: boolean,
): string | undefined {
  const variable = process.env[VARIABLE] ?? '';
  const file = flags.passwordFile ?? (variable === '' ? passwordFile : undefined);
  if (file !== undefined) return checked(readPassword(file), file, isExposed);
  if (variable !== '') return checked(variable, VARIABLE, isExposed);
  if (port === undefined) return undefined;
  const message = `port ${port} needs a password, because every user of this machine can connect to it`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: [
      `Set ${VARIABLE}, or name a file with --password-file or with password_file in config/redis.toml.`,
    ],
  });
}

/** Reads only as much as is needed to notice a file that is too long. The file may be a pipe. */
function readPassword(path: string): string | undefined {
  const buffer = Buffer.alloc(2 * MAX_PASSWORD_BYTES);
  let length = 0;
  reading(path, () => {
    const descriptor = openSync(path, 'r');
    try {
      for (let count = -1; count !== 0 && length < buffer.length; length += count) {
        count = readSync(descriptor, buffer, length, buffer.length - length, null);
      }
    } finally {
      closeSync(descriptor);
    }
  });
  return textOfFile(buffer.subarray(0, length))?.replace(/\r?\n$/, '');
}

function checked(password: string | undefined, source: string, isExposed: boolean): string {
  const isLine = password !== undefined && /^[^\r\n]+$/.test(password);
  if (!isLine || Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
    const message = `${source} must hold the password: one line of 1 to ${MAX_PASSWORD_BYTES} bytes of UTF-8`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions: [GOOD_PASSWORD] });
  }
  if (isExposed && Array.from(password).length < MIN_NETWORK_PASSWORD_LENGTH) {
    const message = `the password in ${source} needs at least ${MIN_NETWORK_PASSWORD_LENGTH} characters, because other hosts can reach the gateway`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions: [GOOD_PASSWORD] });
  }
  return password;
}
