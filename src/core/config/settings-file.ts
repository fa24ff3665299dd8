/** Reads a TOML file without sections, and the flags for the same settings, from one table. */

import { OmnikvError } from '../base/errors.ts';
import type { ClusterLayout } from './cluster-layout.ts';
import { configError, shown, type ConfigProblem } from '../base/settings/config-problem.ts';
import { unknownKey, type Settings, type ValueRule } from '../base/settings/setting.ts';
import { readTomlDocument, type ReadTomlOptions } from '../base/settings/toml-document.ts';

/** For each setting, the name of its flag and the value, which is undefined if it was not given. */
export type SettingFlags<Config> = Partial<Record<keyof Config, readonly [string, unknown]>>;

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readSettingsFile<Config>(
  table: Settings<Config>,
  file: ReadTomlOptions,
): Partial<Config> | undefined {
  if (file.fileSystem.status(file.path) === undefined) return undefined;
  const document = readTomlDocument(file);
  const problems: ConfigProblem[] = [];
  const config: Record<string, unknown> = {};
  const settings = Object.entries<ValueRule & { key: string }>(table);
  for (const [key, value] of document.root) {
    const place = document.placeOf([key]);
    const found = settings.find(([, setting]) => setting.key === key);
    if (found === undefined) {
      const keys = settings.map(([, setting]) => setting.key);
      problems.push({ place, message: unknownKey(key, keys) });
      continue;
    }
    const [name, setting] = found;
    config[name] = setting.schema.safeParse(value).data;
    if (config[name] !== undefined) continue;
    problems.push({ place, message: describeInvalid(key, setting, document.rawOf([key])) });
  }
  if (problems.length > 0) throw configError(problems, [`Edit ${document.name}, then try again.`]);
  return config as Partial<Config>;
}

/** Returns only the settings that were given. Throws `OMNIKV_USAGE`. */
export function readSettingFlags<Config>(
  table: Settings<Config>,
  flags: SettingFlags<Config>,
): Partial<Config> {
  const config: Partial<Config> = {};
  for (const name of Object.keys(flags) as (keyof Config)[]) {
    const [flag, value] = flags[name]!;
    if (value === undefined) continue;
    config[name] = table[name].schema.safeParse(value).data;
    if (config[name] !== undefined) continue;
    throw new OmnikvError(
      'OMNIKV_USAGE',
      describeInvalid(`--${flag}`, table[name], JSON.stringify(value)),
    );
  }
  return config;
}

function describeInvalid(name: string, setting: ValueRule, raw = 'invalid'): string {
  return `${name} is ${setting.mayBeSecret ? 'invalid' : shown(raw)}; allowed: ${setting.allowed}`;
}

/** Applies `ClusterLayout.survivingPath` to those of the named settings that are given. */
export function withSurvivingPaths<
  Name extends string,
  Config extends Partial<Record<Name, unknown>>,
>(layout: Pick<ClusterLayout, 'survivingPath'>, config: Config, names: readonly Name[]): Config {
  const paths = names.flatMap((name) => {
    const path = config[name];
    return typeof path === 'string' ? [[name, layout.survivingPath(path)] as const] : [];
  });
  return { ...config, ...Object.fromEntries(paths) };
}
