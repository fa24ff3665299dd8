/**
 * Reads and renders `config/backup.toml`, the settings of a directory's archiver. They have a file of
 * their own, because an older release rejects an unknown key but ignores an unknown file.
 */

import * as z from 'zod/mini';

import { quantityOf, UNIT_BYTES, UNIT_MS, type Units } from '../../../core/base/text/quantities.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import { PLAIN_VARIABLES, type Variables } from './bucket-variables.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { configError } from '../../../core/base/settings/config-problem.ts';
import {
  absolutePath,
  parsedText,
  pathIn,
  SWITCH,
  textWhere,
  type Settings,
  type ValueRule,
} from '../../../core/base/settings/setting.ts';
import {
  readSettingFlags,
  readSettingsFile,
  withSurvivingPaths,
  type SettingFlags,
} from '../../../core/config/settings-file.ts';
import type { BACKUP_KEYS } from './backup-files.ts';
import { readTemplate } from '../../../core/config/templates.ts';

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
  /** Releases up to 0.10.0 wrote this. `readBackupConfig` omits it. */
  readonly origin?: string;
}

interface Place {
  readonly layout: ClusterLayout;
  readonly fileSystem: FileSystem;
}

/** The archiver reads its files at each start, which rules out a pipe. */
const PIPE_OR_SECRET =
  /^-$|^\/dev\/stdin$|^\/(?:dev|proc\/\w+)\/fd\/|AGE-SECRET-KEY-|ACCESS_KEY *=|\p{Cc}/iu;

/** A relative path starts at `directory`. */
function settingsIn(
  directory: string,
): Settings<BackupConfig, { key: (typeof BACKUP_KEYS)[number] }> {
  const secretFile = parsedText(
    'the path of a file, and neither a pipe nor the secret itself',
    (text) => (PIPE_OR_SECRET.test(text) ? undefined : absolutePath(text, directory)),
  );
  const location = parsedText(
    'a directory, or s3://BUCKET/PATH without keys, a port or a query',
    (text) => readLocation(text, directory),
  );
  return {
    location: { key: 'location', ...location, mayBeSecret: true },
    keyFile: { key: 'key_file', ...secretFile, mayBeSecret: true },
    credentialsFile: { key: 'credentials_file', ...secretFile, mayBeSecret: true },
    variables: {
      key: 'variables',
      schema: z.pipe(
        z.map(z.enum(PLAIN_VARIABLES), z.string()),
        z.transform((table) => Object.fromEntries(table)),
      ),
      allowed: `a table of strings for ${PLAIN_VARIABLES.join(', ')}`,
      mayBeSecret: true,
    },
    keep: {
      key: 'keep',
      ...quantity('a time from 1s on, such as "12h" or "30d"', UNIT_MS, UNIT_MS.s),
    },
    interval: { key: 'interval', ...quantity('a time from "1ms" to "24h"', UNIT_MS, 1, UNIT_MS.d) },
    maxSize: { key: 'max_size', ...quantity('a size such as "40GiB"', UNIT_BYTES, 1) },
    appendOnly: { key: 'append_only', ...SWITCH },
    origin: { key: 'origin', ...pathIn(directory) },
  };
}

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readBackupConfig({ layout, fileSystem }: Place): BackupConfig | undefined {
  const file = { fileSystem, path: layout.backupConfigFile, name: NAME };
  const config = readSettingsFile(settingsIn(layout.directory), file);
  if (config === undefined) return undefined;
  const { location, appendOnly = false, maxSize } = config;
  const invalid = (message: string) =>
    configError([{ place: NAME, message }], [`Edit ${NAME}, then try again.`]);
  if (location === undefined) throw invalid('location is missing');
  if (appendOnly && maxSize !== undefined)
    throw invalid('append_only and max_size exclude each other');
  const { origin: _origin, ...others } = config;
  return withSurvivingPaths(layout, { ...others, location }, [
    'location',
    'keyFile',
    'credentialsFile',
  ]);
}

/** Returns undefined without a location. Throws `OMNIKV_USAGE`. */
export function readBackupFlags(
  flags: SettingFlags<BackupConfig>,
  directory: string,
): BackupConfig | undefined {
  const { location, ...others } = readSettingFlags(settingsIn(directory), flags);
  return location === undefined ? undefined : { location, ...others };
}

/** A path inside the cluster directory becomes relative, so that the directory can be moved. */
export function renderBackupFile({ layout, fileSystem }: Place, config: BackupConfig): string {
  const inside = `${layout.directory}/`;
  const settings = settingsIn(layout.directory);
  let text = readTemplate(fileSystem, 'backup.toml');
  for (const name of Object.keys(config) as (keyof BackupConfig)[]) {
    const [{ key }, value] = [settings[name], config[name]!];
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

function readLocation(text: string, directory: string): string | undefined {
  if (/^-|\p{Cc}/u.test(text)) return undefined;
  if (/^s3:\/\/\w[\w.-]*(?:\/[^?]*)?$/.test(text)) return text.replace(/\/$/, '');
  return /^[a-z][a-z\d+]+:\//i.test(text) ? undefined : absolutePath(text, directory);
}

function quantity(
  allowed: string,
  units: Units,
  min: number,
  max = Number.MAX_SAFE_INTEGER,
): ValueRule<string> {
  return textWhere(allowed, (text) => {
    const amount = quantityOf(text, units);
    return amount >= min && amount <= max;
  });
}
