/**
 * Validates the protocol's options, whether they come from TOML or from a program: each value by its row
 * in config-fields.ts, and then the constraints between values.
 *
 * The caller words the error, because a program knows an option by its camelCase name and a file
 * knows it by key and line.
 */

import * as z from 'zod/mini';

import { PROTOCOL_SETTINGS, type NodeSettings } from './config-fields.ts';
import type { OmniPaxosConfigOptions } from './config-options.ts';
import type { ValueRule } from '../../base/settings/setting.ts';

export interface OptionProblem {
  /** The option and the position inside it, such as `['peers', 0]`. */
  readonly path: readonly (string | number)[];
  readonly kind: 'missing' | 'illegal' | 'unknown';
  /** Set if values conflict with each other, or if a check gives its own reason. */
  readonly reason: string | undefined;
}

export const PROTOCOL_OPTIONS = Object.keys(PROTOCOL_SETTINGS);

const optionsSchema = schemaOf<OmniPaxosConfigOptions>(PROTOCOL_SETTINGS).check(
  z.superRefine(checkTogether),
);

export function schemaOf<Options>(settings: NodeSettings<Options>): z.ZodMiniType<Options> {
  const shape = Object.entries<ValueRule & { isRequired?: true }>(settings).map(
    ([option, { schema, isRequired }]) =>
      [option, isRequired ? schema : z.optional(schema)] as const,
  );
  return z.strictObject(Object.fromEntries(shape)) as z.ZodMiniType<Options>;
}

export function checkProtocolOptions(options: unknown): readonly OptionProblem[] {
  return problemsOf(optionsSchema, options);
}

/** Checks the constraints that involve more than one value. */
function checkTogether(options: OmniPaxosConfigOptions, context: z.core.$RefinementCtx): void {
  const reject = (path: (string | number)[], message: string) =>
    context.addIssue({ code: 'custom', path, message });
  for (const [index, peer] of options.peers.entries()) {
    if (peer === options.pid) reject(['peers', index], `names node ${peer}, which is pid itself`);
    else if (options.peers.indexOf(peer) < index) {
      reject(['peers', index], `names node ${peer} twice`);
    }
  }
  const quorum = options.flexibleQuorum;
  const nodeCount = new Set([...options.peers, options.pid]).size;
  if (quorum === undefined) return;
  const { readQuorumSize: read, writeQuorumSize: write } = quorum;
  if (read > nodeCount || write > nodeCount) {
    reject(['flexibleQuorum'], `asks for more servers than there are (${nodeCount})`);
  } else if (read + write <= nodeCount) {
    // Such quorums need not overlap, so a new leader could miss decided entries.
    reject(['flexibleQuorum'], `${read} + ${write} is not more than the ${nodeCount} servers`);
  }
}

export function problemsOf(schema: z.ZodMiniType, options: unknown): readonly OptionProblem[] {
  return (schema.safeParse(options).error?.issues ?? []).flatMap((issue): OptionProblem[] => {
    const path = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
    if (issue.code === 'unrecognized_keys') {
      return issue.keys.map((key) => ({
        path: [...path, key],
        kind: 'unknown',
        reason: undefined,
      }));
    }
    const reason = issue.code === 'custom' ? issue.message : undefined;
    const kind = valueAt(options, path) === undefined ? 'missing' : 'illegal';
    return [{ path, kind, reason }];
  });
}

export function valueAt(options: unknown, path: readonly (string | number)[]): unknown {
  let value = options;
  for (const part of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, part))
      return undefined;
    value = (value as Record<string | number, unknown>)[part];
  }
  return value;
}
