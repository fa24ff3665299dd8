/**
 * A setting is one row of a table: its key, the zod schema of its value, and the allowed values in
 * words. The files of nodes, of the gateway and of the archiver are all described by such rows.
 */

import { resolve } from 'node:path';
import * as z from 'zod/mini';

import { nearest } from '../text.ts';
import { shown } from './config-problem.ts';

export interface ValueRule<Value = unknown> {
  readonly schema: z.ZodMiniType<Value>;
  /** Follows "allowed: " in an error. The messages of zod are never shown. */
  readonly allowed: string;
  /** A user may put a secret here by mistake, so no error quotes the value. */
  readonly mayBeSecret?: true;
}

/** A row for each field of `Config`, so that the compiler reports a missing or mistyped one. */
export type Settings<Config, Row extends { key: string } = { key: string }> = {
  readonly [Name in keyof Required<Config>]: Row & ValueRule<Config[Name]>;
};

export const SWITCH: ValueRule<boolean> = { schema: z.boolean(), allowed: 'true or false' };

export const PATH = textWhere('a path in quotes, not empty', isPath);

/** Like `PATH`, but the value becomes absolute. */
export function pathIn(directory: string): ValueRule<string> {
  return parsedText(PATH.allowed, (text) => absolutePath(text, directory));
}

export function absolutePath(text: string, directory: string): string | undefined {
  return isPath(text) ? resolve(directory, text) : undefined;
}

function isPath(text: string): boolean {
  return /^[^\0]+$/.test(text);
}

export function whole(min: number, max?: number, unit?: string): ValueRule<number> {
  const range = max === undefined ? `from ${min}` : `from ${min} to ${max}`;
  return {
    schema: z.int().check(z.gte(min), z.lte(max ?? Number.MAX_SAFE_INTEGER)),
    allowed: unit === undefined ? `a whole number ${range}` : `a whole number of ${unit} ${range}`,
  };
}

export function textWhere(
  allowed: string,
  isAllowed: (text: string) => boolean = () => true,
): ValueRule<string> {
  return { schema: z.string().check(z.stringFormat('setting', isAllowed)), allowed };
}

/** The setting's value is the result of `parse`, which returns undefined to reject the text. */
export function parsedText<Value>(
  allowed: string,
  parse: (text: string) => Value | undefined,
): ValueRule<Value> {
  const { schema } = textWhere(allowed, (text) => parse(text) !== undefined);
  return {
    schema: z.pipe(
      schema,
      z.transform((text: string) => parse(text)!),
    ),
    allowed,
  };
}

/** `name` may include the table, in which case `key` is its last part. */
export function unknownKey(name: string, candidates: readonly string[], key = name): string {
  const meant = nearest(key, candidates);
  const guess = meant === undefined ? '' : `; did you mean ${meant}?`;
  return `unknown key ${shown(name)}${guess} (allowed here: ${candidates.join(', ')})`;
}
