/** Prints settings as TOML, with the keys and tables that their files accept. */

import type { Setting, SettingValue } from '../../core/config/node-settings.ts';

/** Settings of one table must follow each other, and those of the top level must come first. */
export function settingLines(settings: readonly Setting[]): string[] {
  return settings.flatMap(({ table, key, value }, at) => [
    ...(table === (settings[at - 1]?.table ?? '') ? [] : [`[${table}]`]),
    value === undefined ? `# ${key} is not set` : `${key} = ${tomlOf(value)}`,
  ]);
}

/** Returns the settings that are equal in all files. A single file shares nothing. */
export function sharedSettings(files: readonly (readonly Setting[])[]): readonly Setting[] {
  const [first = [], ...others] = files;
  if (others.length === 0) return [];
  return first.filter((setting) => others.every((other) => hasSetting(other, setting)));
}

export function hasSetting(settings: readonly Setting[], wanted: Setting): boolean {
  return settings.some((setting) => JSON.stringify(setting) === JSON.stringify(wanted));
}

function tomlOf(value: SettingValue): string {
  if (typeof value !== 'object') return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(tomlOf).join(', ')}]`;
  const pairs = Object.entries(value).map(([key, inner]) => `${key} = ${tomlOf(inner)}`);
  return `{ ${pairs.join(', ')} }`;
}
