/**
 * Reads `config/cluster.toml`, which `init` or `join` writes once to mark a cluster directory.
 *
 * The few keys are parsed without a TOML library, because every put and get needs the cluster id
 * and should start quickly. Comments and whitespace are allowed; anything else is rejected.
 */

import { readTcpEndpoint, type TcpEndpoint } from '../base/endpoint.ts';
import { OmnikvError } from '../base/errors.ts';
import { textOfFile } from '../base/text/decode.ts';
import type { FileSystem } from '../base/platform/ports/index.ts';

/** The version of the cluster directory's layout. No other version exists (D4). */
export const CLUSTER_FORMAT = 1;

export interface ClusterConfig {
  readonly format: number;
  /** 32 lower-case hex digits. */
  readonly clusterId: string;
  /** The addresses of nodes to contact first, if the file names any. */
  readonly seeds?: readonly string[];
}

const LINE = /^\s*([A-Za-z0-9_-]+)\s*=\s*(?:"([^"\\]*)"|'([^']*)'|([0-9]+))\s*(?:#.*)?$/;
const BLANK = /^\s*(?:#.*)?$/;
const RULES: Readonly<Record<string, { readonly test: RegExp; readonly allowed: string }>> = {
  format: { test: /^[0-9]{1,9}$/, allowed: 'a whole number' },
  cluster_id: { test: /^[0-9a-f]{32}$/, allowed: '32 hex digits in quotes, as init wrote them' },
  seeds: { test: /\S/, allowed: 'addresses in quotes, such as "db1:16664 db2:16664"' },
};

/** Throws `OMNIKV_INVALID_CONFIG`, naming line and key, or `OMNIKV_UNSUPPORTED_FORMAT`. */
export function readClusterConfig(options: {
  readonly fileSystem: FileSystem;
  readonly path: string;
}): ClusterConfig {
  const { fileSystem, path } = options;
  const text = textOfFile(fileSystem.readFile(path)) ?? fail(`${path} is not UTF-8 text`);
  const values = readValues(text, path);
  const format = Number(required(values, 'format', path));
  if (format !== CLUSTER_FORMAT) {
    throw new OmnikvError(
      'OMNIKV_UNSUPPORTED_FORMAT',
      `${path}: format is ${format}; this omnikv knows format ${CLUSTER_FORMAT}`,
    );
  }
  const clusterId = required(values, 'cluster_id', path);
  const seeds = values.get('seeds')?.match(/[^\s,]+/g) ?? undefined;
  return seeds === undefined ? { format, clusterId } : { format, clusterId, seeds };
}

/** Parses the `seeds` of the file at `path`. Throws `OMNIKV_INVALID_CONFIG`. */
export function parseSeeds(seeds: readonly string[], path: string): readonly TcpEndpoint[] {
  return seeds.map((text) => {
    const seed = readTcpEndpoint(text);
    if (typeof seed !== 'string') return seed;
    const message = `${path}: the seed ${JSON.stringify(text)} is not a valid address: ${seed}`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
      suggestions: ['Write seeds = "db1:16664 db2:16664".'],
    });
  });
}

function readValues(text: string, path: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const [index, line] of text.split('\n').entries()) {
    if (BLANK.test(line)) continue;
    const match = LINE.exec(line);
    const key = match?.[1] ?? '';
    const value = match?.[2] ?? match?.[3] ?? match?.[4] ?? '';
    const rule = Object.hasOwn(RULES, key) ? RULES[key] : undefined;
    const place = `${path}:${index + 1}`;
    if (match === null) fail(`${place}: ${JSON.stringify(line.slice(0, 60))} is not "key = value"`);
    if (rule === undefined) {
      fail(`${place}: unknown key ${key}; allowed: ${Object.keys(RULES).join(', ')}`);
    }
    if (values.has(key)) fail(`${place}: ${key} is given twice`);
    if (!rule.test.test(value)) fail(`${place}: ${key} must be ${rule.allowed}`);
    values.set(key, value);
  }
  return values;
}

function required(values: ReadonlyMap<string, string>, key: string, path: string): string {
  return values.get(key) ?? fail(`${path}: ${key} is missing; it must be ${RULES[key]?.allowed}`);
}

function fail(message: string): never {
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: [
      'Restore the config/cluster.toml that omnikv wrote. Only its seeds may be edited.',
    ],
  });
}
