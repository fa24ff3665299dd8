/** Combines flags, the environment and `config/redis.toml` into the settings of a Redis gateway. */

import { closeSync, openSync, readSync } from 'node:fs';

import { textOfFile } from '../../config/file-text.js';
import type { RedisConfig } from '../../config/redis-config.js';
import { OmnikvError } from '../../errors.js';
import { reading } from '../directory/cluster-files.js';

export interface GatewaySettings {
  /** A port of 127.0.0.1, or 0 for any free one. Undefined means no TCP. */
  readonly port?: number | undefined;
  readonly password?: string | undefined;
}

const MAX_PASSWORD_BYTES = 1_024;
const VARIABLE = 'OMNIKV_REDIS_PASSWORD';

/**
 * Throws `OMNIKV_INVALID_CONFIG` for a malformed password or a port without one, and `OMNIKV_IO`.
 */
export function gatewaySettings(
  config: RedisConfig = {},
  flags: RedisConfig = {},
): GatewaySettings {
  const port = flags.port ?? config.port;
  const variable = process.env[VARIABLE] ?? '';
  const file = flags.passwordFile ?? (variable === '' ? config.passwordFile : undefined);
  if (file !== undefined) return { port, password: checked(readPassword(file), file) };
  if (variable !== '') return { port, password: checked(variable, VARIABLE) };
  if (port === undefined) return {};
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

function checked(password: string | undefined, source: string): string {
  const isLine = password !== undefined && /^[^\r\n]+$/.test(password);
  if (isLine && Buffer.byteLength(password) <= MAX_PASSWORD_BYTES) return password;
  const message = `${source} must hold the password: one line of 1 to ${MAX_PASSWORD_BYTES} bytes of UTF-8`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: ['This command prints a good password: openssl rand -hex 16'],
  });
}
