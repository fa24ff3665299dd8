/** Reads a script's options: whole numbers, comma-separated lists, and --json. */

import { parseArgs } from 'node:util';

export interface BenchArguments {
  count(name: string): number;
  list(name: string): readonly string[];
  /** Like `list`, for an option whose default names every allowed word. */
  subset(name: string): readonly string[];
  readonly isJson: boolean;
}

/** `defaults` names every option except --json, which all scripts accept. */
export function readArguments(defaults: Readonly<Record<string, string>>): BenchArguments {
  const described = Object.entries(defaults).map(([name, value]) => {
    return [name, { type: 'string', default: value }] as const;
  });
  const { values } = parseArgs({
    options: { ...Object.fromEntries(described), json: { type: 'boolean', default: false } },
  });
  const texts: Readonly<Record<string, unknown>> = values;
  const textOf = (name: string): string => String(texts[name]);
  const list = (name: string) =>
    [...new Set(textOf(name).split(','))].filter((word) => word !== '');
  return {
    isJson: values.json,
    count: (name) => {
      const count = Number(textOf(name));
      if (Number.isSafeInteger(count) && count >= 0) return count;
      throw new Error(`--${name} ${textOf(name)}: expected a whole number`);
    },
    list,
    subset: (name) => {
      const allowed = defaults[name]?.split(',') ?? [];
      if (list(name).every((word) => allowed.includes(word))) return list(name);
      throw new Error(`--${name} ${textOf(name)}: the choices are ${allowed.join(', ')}`);
    },
  };
}
