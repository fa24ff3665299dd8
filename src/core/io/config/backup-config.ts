/**
 * Reads and renders `config/backup.toml`, the settings of a directory's archiver. They have a file of
 * their own, because an older release rejects an unknown key but ignores an unknown file.
 */

import { quantityOf, UNIT_BYTES, UNIT_MS, type Units } from '../../base/text/quantities.js';
import type { FileSystem } from '../platform/ports/index.js';
import { PLAIN_VARIABLES, type Variables } from './bucket-variables.js';
import type { ClusterLayout } from './cluster-layout.js';
import { configError } from './config-problem.js';
import {
  PATH,
  readSettingFlags,
  readSettingsFile,
  SWITCH,
  type SettingFlags,
  type Settings,
} from './settings-file.js';
import type { BACKUP_KEYS } from './settings-keys.js';
import { readTemplate } from './templates.js';

export const DEFAULT_KEEP = '7d';
const NAME = 'config/backup.toml';

/** Every value has been validated, and every path is absolute. `templates/backup.toml` explains them. */
export interface BackupConfig {
  readonly location: string;
  readonly keyFile?: string;
  readonly credentialsFile?: string;
  readonly variables?: Variables;
  readonly keep?: string;
  readonly interval?: string;
  readonly maxSize?: string;
  readonly appendOnly?: boolean;
  readonly origin?: string;
}

interface Place {
  readonly layout: ClusterLayout;
  readonly fileSystem: FileSystem;
}

/** The archiver reads such a file at each start, which rules out a pipe. */
const SECRET_FILE = {
  allowed: 'the path of a file, and neither a pipe nor the secret itself',
  mayBeSecret: true,
  read(value: unknown, directory: string): string | undefined {
    const other =
      /^-$|^\/dev\/stdin$|^\/(?:dev|proc\/\w+)\/fd\/|AGE-SECRET-KEY-|ACCESS_KEY *=|\p{Cc}/iu;
    return typeof value === 'string' && !other.test(value)
      ? PATH.read(value, directory)
      : undefined;
  },
} as const;

const SETTINGS: Settings<BackupConfig, (typeof BACKUP_KEYS)[number]> = {
  location: {
    key: 'location',
    allowed: 'a directory, or s3://BUCKET/PATH without keys, a port or a query',
    mayBeSecret: true,
    read: readLocation,
  },
  keyFile: { key: 'key_file', ...SECRET_FILE },
  credentialsFile: { key: 'credentials_file', ...SECRET_FILE },
  variables: {
    key: 'variables',
    allowed: `a table of strings for ${PLAIN_VARIABLES.join(', ')}`,
    mayBeSecret: true,
    read: readVariables,
  },
  keep: {
    key: 'keep',
    allowed: 'a time from 1s on, such as "12h" or "30d"',
    read: quantity(UNIT_MS, UNIT_MS.s),
  },
  interval: {
    key: 'interval',
    allowed: 'a time from "1ms" to "24h"',
    read: quantity(UNIT_MS, 1, UNIT_MS.d),
  },
  maxSize: { key: 'max_size', allowed: 'a size such as "40GiB"', read: quantity(UNIT_BYTES, 1) },
  appendOnly: { key: 'append_only', ...SWITCH },
  origin: { key: 'origin', ...PATH },
};

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readBackupConfig({ layout, fileSystem }: Place): BackupConfig | undefined {
  const file = { fileSystem, path: layout.backupConfigFile, name: NAME };
  const config = readSettingsFile(SETTINGS, file, layout.directory);
  if (config === undefined) return undefined;
  const { location, appendOnly = false, maxSize } = config;
  const invalid = (message: string) =>
    configError([{ place: NAME, message }], [`Edit ${NAME}, then try again.`]);
  if (location === undefined) throw invalid('location is missing');
  if (appendOnly && maxSize !== undefined)
    throw invalid('append_only and max_size exclude each other');
  return { ...config, location };
}

/** Returns undefined without a location. Throws `OMNIKV_USAGE`. */
export function readBackupFlags(
  flags: SettingFlags<BackupConfig>,
  directory: string,
): BackupConfig | undefined {
  const { location, ...others } = readSettingFlags(SETTINGS, flags, directory);
  return location === undefined ? undefined : { location, ...others };
}

/** A path inside the cluster directory becomes relative, so that the directory can be moved. */
export function renderBackupFile({ layout, fileSystem }: Place, config: BackupConfig): string {
  const inside = `${layout.directory}/`;
  let text = readTemplate(fileSystem, 'backup.toml');
  for (const name of Object.keys(config) as (keyof BackupConfig)[]) {
    const [{ key }, value] = [SETTINGS[name], config[name]!];
    const isInside = typeof value === 'string' && value.startsWith(inside);
    const line = `${key} = ${toToml(isInside ? `./${value.slice(inside.length)}` : value)}`;
    text = text.replace(new RegExp(`^# ${key} = .*$`, 'm'), () => line);
  }
  return text;
}

export function retentionOf({ keep, interval, maxSize, appendOnly }: Partial<BackupConfig>) {
  return {
    keepMs: keep === undefined ? undefined : quantityOf(keep, UNIT_MS),
    intervalMs: interval === undefined ? undefined : quantityOf(interval, UNIT_MS),
    maxBytes: maxSize === undefined ? Infinity : quantityOf(maxSize, UNIT_BYTES),
    isAppendOnly: appendOnly,
  };
}

function toToml(value: string | boolean | Variables): string {
  if (typeof value !== 'object') return JSON.stringify(value);
  const pairs = Object.entries(value).map(([name, text]) => `${name} = ${toToml(text)}`);
  return `{ ${pairs.join(', ')} }`;
}

function readLocation(value: unknown, directory: string): string | undefined {
  if (typeof value !== 'string' || /^-|\p{Cc}/u.test(value)) return undefined;
  if (/^s3:\/\/\w[\w.-]*(?:\/[^?]*)?$/.test(value)) return value.replace(/\/$/, '');
  return /^[a-z][a-z\d+]+:\//i.test(value) ? undefined : PATH.read(value, directory);
}

function readVariables(value: unknown): Variables | undefined {
  if (!(value instanceof Map)) return undefined;
  const pairs = [...(value as Map<string, unknown>)];
  const isValid = pairs.every(
    ([name, text]) => PLAIN_VARIABLES.includes(name) && typeof text === 'string',
  );
  return isValid ? (Object.fromEntries(pairs) as Variables) : undefined;
}

function quantity(units: Units, min: number, max = Number.MAX_SAFE_INTEGER) {
  return (value: unknown): string | undefined => {
    if (typeof value !== 'string') return undefined;
    const amount = quantityOf(value, units);
    return amount >= min && amount <= max ? value : undefined;
  };
}
