/** Combines flags, the environment and `config/redis.toml` into the settings of a Redis gateway. */

import { closeSync, openSync, readSync, statSync, type Stats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';

import { omnikv } from '../../../core/base/advice/index.ts';
import { textOfFile } from '../../../core/base/text/decode.ts';
import { expiryOf, readServerCertificate } from '../../hosts/certificates/server-certificate.ts';
import { readRedisConfig, withSurvivingFiles, type RedisConfig } from './redis-config.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_PASSWORD_BYTES, MIN_CHOSEN_PASSWORD_LENGTH } from '../../../core/base/limits.ts';
import { reading } from '../../../core/cluster/directory/cluster-files.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { gatewayNetwork, isLoopback, type GatewayNetwork } from './gateway-network.ts';

export interface GatewaySettings {
  /** A port of 127.0.0.1, or 0 for any free one. */
  readonly port?: number | undefined;
  /** The password of the user `default`. */
  readonly password?: string | undefined;
  /** The absolute path of the file that the password came from, if it can be read again. */
  readonly passwordFile?: string | undefined;
  readonly noPassword?: boolean | undefined;
  readonly network?: GatewayNetwork | undefined;
  /** The name under which Sentinel clients look for the cluster. */
  readonly masterName?: string | undefined;
  readonly clusterMode?: boolean | undefined;
  /** Where the gateway serves its own metrics and health checks. */
  readonly http?: RedisConfig['http'];
}

const GOOD_PASSWORD = 'This command prints a good password: openssl rand -hex 16';
/** Reading this much is enough to notice a file that is too long. */
const READ_BYTES = 2 * MAX_PASSWORD_BYTES;
const VARIABLE = 'OMNIKV_REDIS_PASSWORD';
/** Such a path names another file in the gateway's process than in the command that starts it. */
const DESCRIPTOR_PATH = /^\/(?:dev\/(?:fd\/|stdin$)|proc\/)/;

/**
 * `flags` has only the settings that were given. Throws `OMNIKV_INVALID_CONFIG` and `OMNIKV_IO`.
 */
export function gatewaySettings(
  cluster: Cluster | undefined,
  flags: RedisConfig = {},
  { readsFile = true } = {},
): GatewaySettings {
  const config = { ...(cluster && readsFile ? readRedisConfig(cluster) : {}), ...flags };
  const settings = settingsOf(cluster, config, { flags, readFile: readPassword });
  const file = passwordFileOf(config, flags);
  return file === undefined
    ? settings
    : withSource(
        settings,
        file,
        reading(file, () => statSync(file)),
      );
}

/** Returns the password that the file holds now. Throws `OMNIKV_INVALID_CONFIG` and `OMNIKV_IO`. */
export function rereadPassword(file: string, network: GatewayNetwork | undefined): string {
  const isFile = reading(file, () => statSync(file)).isFile();
  return checked(isFile ? readPassword(file) : undefined, file, reachesOtherHosts(network));
}

function withSource(settings: GatewaySettings, file: string, status: Stats): GatewaySettings {
  const passwordFile = resolve(file);
  const isRereadable = status.isFile() && !DESCRIPTOR_PATH.test(passwordFile);
  return isRereadable ? { ...settings, passwordFile } : settings;
}

function reachesOtherHosts(network: GatewayNetwork | undefined): boolean {
  return network !== undefined && !isLoopback(network.listen);
}

/**
 * Like `gatewaySettings`, for a process whose event loop must not wait for the password file (R8).
 * A pipe is not read a second time, because it may have no writer any more.
 */
export async function rereadGatewaySettings(
  cluster: Cluster,
  given: RedisConfig,
  previous: GatewaySettings,
): Promise<GatewaySettings> {
  const flags = withSurvivingFiles(cluster.layout, given);
  const config = { ...readRedisConfig(cluster), ...flags };
  const file = passwordFileOf(config, flags);
  let { password } = previous;
  const sources = { flags, readFile: () => password };
  if (file === undefined) return settingsOf(cluster, config, sources);
  const status = await stat(file);
  if (status.isFile())
    password = status.size > READ_BYTES ? undefined : lineOf(await readFile(file));
  return withSource(settingsOf(cluster, config, sources), file, status);
}

/**
 * Throws unless a gateway can serve with `config/redis.toml` and the files that it names. With
 * `hasFlags`, the gateway gets further settings, so those of the file need not be complete. The
 * password may come from the gateway's environment, and a pipe is not read, because that empties it.
 */
export function checkGatewayFile(
  cluster: Cluster,
  { hasFlags }: { hasFlags: boolean },
): RedisConfig {
  const config = readRedisConfig(cluster) ?? {};
  const { passwordFile, certificateFile, keyFile } = config;
  const network = hasFlags ? undefined : gatewayNetwork(config, cluster);
  if (passwordFile !== undefined && !reading(passwordFile, () => statSync(passwordFile)).isFIFO()) {
    checked(readPassword(passwordFile), passwordFile, reachesOtherHosts(network));
  }
  if (certificateFile === undefined || (hasFlags && keyFile === undefined)) return config;
  const expiresAtMs = expiryOf(
    readServerCertificate({ certificateFile, keyFile: keyFile ?? certificateFile }),
  );
  if (expiresAtMs > Date.now()) return config;
  const message = `the certificate in ${certificateFile} expired at ${new Date(expiresAtMs).toISOString()}, so clients reject it`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: ['Replace the file. A running gateway then reads it by itself.'],
  });
}

interface PasswordSources {
  readonly flags: RedisConfig;
  readonly readFile: (path: string) => string | undefined;
}

function settingsOf(
  cluster: Cluster | undefined,
  config: RedisConfig,
  sources: PasswordSources,
): GatewaySettings {
  const { port, noPassword, masterName, clusterMode, http } = config;
  const network = gatewayNetwork(config, cluster);
  if (clusterMode === true && (port ?? network) === undefined) {
    const message =
      'cluster mode needs a port, because cluster clients dial the addresses that it names';
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
      suggestions: [omnikv`start redis --redis PORT --cluster-mode`],
    });
  }
  const password = passwordOf(config, sources, reachesOtherHosts(network));
  return { port, password, noPassword, network, masterName, clusterMode, http };
}

function passwordFileOf({ passwordFile }: RedisConfig, flags: RedisConfig): string | undefined {
  return flags.passwordFile ?? ((process.env[VARIABLE] ?? '') === '' ? passwordFile : undefined);
}

function passwordOf(
  config: RedisConfig,
  sources: PasswordSources,
  isExposed: boolean,
): string | undefined {
  const variable = process.env[VARIABLE] ?? '';
  const { port } = config;
  const file = passwordFileOf(config, sources.flags);
  if (file !== undefined) return checked(sources.readFile(file), file, isExposed);
  if (variable !== '') return checked(variable, VARIABLE, isExposed);
  if (port === undefined || config.noPassword === true) return undefined;
  const message = `port ${port} needs a password, because every user of this machine can connect to it`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: [
      `Set ${VARIABLE}, or name a file with password_file in config/redis.toml.`,
      'On a machine of your own, --no-password lets every local user in.',
    ],
  });
}

/** The file may be a pipe. */
function readPassword(path: string): string | undefined {
  const buffer = Buffer.alloc(READ_BYTES);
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
  return lineOf(buffer.subarray(0, length));
}

function lineOf(bytes: Uint8Array): string | undefined {
  return textOfFile(bytes)?.replace(/\r?\n$/, '');
}

function checked(password: string | undefined, source: string, isExposed: boolean): string {
  const isLine = password !== undefined && /^[^\r\n]+$/.test(password);
  if (!isLine || Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
    const message = `${source} must hold the password: one line of 1 to ${MAX_PASSWORD_BYTES} bytes of UTF-8`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions: [GOOD_PASSWORD] });
  }
  // Other hosts can guess in parallel. A loopback port has no minimum.
  if (isExposed && Array.from(password).length < MIN_CHOSEN_PASSWORD_LENGTH) {
    const message = `the password in ${source} needs at least ${MIN_CHOSEN_PASSWORD_LENGTH} characters, because other hosts can reach the gateway`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions: [GOOD_PASSWORD] });
  }
  return password;
}
