/** Reads `config/redis.toml`, the settings of the Redis gateway. */

import { resolve } from 'node:path';

import type { FileSystem } from '../platform/ports/index.js';
import type { ClusterLayout } from './cluster-layout.js';
import { configError, shown, type ConfigProblem } from './config-problem.js';
import { readTomlDocument } from './toml-document.js';

export interface RedisConfig {
  readonly port?: number | undefined;
  /** An absolute path. */
  readonly passwordFile?: string | undefined;
}

const ALLOWED = new Map([
  ['port', 'a whole number from 1024 to 65535'],
  ['password_file', 'a path in quotes, not empty'],
]);

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readRedisConfig(cluster: {
  readonly layout: ClusterLayout;
  readonly fileSystem: FileSystem;
}): RedisConfig | undefined {
  const { layout, fileSystem } = cluster;
  const path = layout.redisConfigFile;
  if (fileSystem.status(path) === undefined) return undefined;
  const document = readTomlDocument({ fileSystem, path, name: 'config/redis.toml' });
  const problems: ConfigProblem[] = [];
  let port: number | undefined;
  let passwordFile: string | undefined;
  for (const [key, value] of document.root) {
    if (key === 'port' && isPort(value)) port = value;
    else if (key === 'password_file' && typeof value === 'string' && /^[^\0]+$/.test(value)) {
      passwordFile = resolve(layout.directory, value);
    } else {
      const allowed = ALLOWED.get(key);
      const message =
        allowed === undefined
          ? `unknown key ${shown(key)} (allowed: ${[...ALLOWED.keys()].join(', ')})`
          : `${key} is ${shown(document.rawOf([key]) ?? 'invalid')}; allowed: ${allowed}`;
      problems.push({ place: document.placeOf([key]), message });
    }
  }
  if (problems.length > 0) throw configError(problems, [`Edit ${document.name}, then try again.`]);
  return { port, passwordFile };
}

function isPort(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1_024 && value <= 65_535;
}
