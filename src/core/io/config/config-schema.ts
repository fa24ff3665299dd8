/**
 * The zod schemas for options, whether they come from TOML or from a program.
 *
 * The schemas only validate and never convert. The caller words the error, because a program knows
 * an option by its camelCase name and a file knows it by key and line.
 */

import * as z from 'zod/mini';

import {
  MAX_PID,
  MAX_REDIS_WORK_LIMIT,
  REDIS_TRIAL_WORK,
  MAX_KEEP_FOR_UNDO_MS,
  MAX_SEGMENT_BYTES,
  MIN_SEGMENT_BYTES,
} from '../../base/limits.js';
import { isZoneName } from '../../base/zones.js';
import { parseHttpAddress } from './http-address.js';
import { readNetwork } from './network-config.js';

export interface OptionProblem {
  /** The option and the position inside it, such as `['peers', 0]`. */
  readonly path: readonly (string | number)[];
  readonly kind: 'missing' | 'illegal' | 'unknown';
  /** Set if values conflict with each other, or if a `[network]` address is invalid. */
  readonly reason: string | undefined;
}

const positive = z.int().check(z.gte(1), z.lte(MAX_PID));

const protocolFields = z.strictObject({
  configurationId: positive,
  pid: positive,
  peers: z.array(positive),
  flexibleQuorum: z.optional(
    z.strictObject({ readQuorumSize: positive, writeQuorumSize: positive }),
  ),
  leaderPriority: z.optional(z.int().check(z.gte(0), z.lte(MAX_PID))),
  electionTickTimeout: z.optional(positive),
  resendMessageTickTimeout: z.optional(positive),
  flushBatchTickTimeout: z.optional(positive),
  batchSize: z.optional(positive),
  bufferSize: z.optional(positive),
  loggerFilePath: z.optional(z.string().check(z.minLength(1), z.regex(/^[^\0]*$/))),
});

export const PROTOCOL_OPTIONS = Object.keys(protocolFields.shape);

const optionsSchema = protocolFields.check(z.superRefine(checkTogether));

const serverFields = z.strictObject({
  tickMs: z.optional(z.int().check(z.gte(1), z.lte(60_000))),
  countDowntime: z.optional(z.boolean()),
  segmentBytes: z.optional(
    z.int().check(z.gte(MIN_SEGMENT_BYTES), z.lte(MAX_SEGMENT_BYTES), z.multipleOf(8)),
  ),
  sync: z.optional(z.enum(['always', 'never'])),
  keepForArchiveBytes: z.optional(z.int().check(z.gte(0))),
  keepForUndoMs: z.optional(z.int().check(z.gte(0), z.lte(MAX_KEEP_FOR_UNDO_MS))),
  keepForUndoBytes: z.optional(z.int().check(z.gte(0))),
  allowNetworkDisk: z.optional(z.boolean()),
  httpListen: z.optional(z.string().check(z.stringFormat('address', isHttpAddress))),
  listen: z.optional(z.string()),
  advertise: z.optional(z.string()),
  zone: z.optional(z.string().check(z.stringFormat('zone', isZoneOrEmpty))),
  redisWorkLimit: z.optional(z.int().check(z.gte(REDIS_TRIAL_WORK), z.lte(MAX_REDIS_WORK_LIMIT))),
});

const serverSchema = serverFields.check(z.superRefine(checkNetwork));

export interface ServerOptions {
  readonly tickMs?: number | undefined;
  readonly countDowntime?: boolean | undefined;
  readonly segmentBytes?: number | undefined;
  readonly sync?: 'always' | 'never' | undefined;
  readonly keepForArchiveBytes?: number | undefined;
  readonly keepForUndoMs?: number | undefined;
  readonly keepForUndoBytes?: number | undefined;
  readonly allowNetworkDisk?: boolean | undefined;
  readonly httpListen?: string | undefined;
  readonly listen?: string | undefined;
  readonly advertise?: string | undefined;
  readonly zone?: string | undefined;
  readonly redisWorkLimit?: number | undefined;
}

export function checkProtocolOptions(options: unknown): readonly OptionProblem[] {
  return problemsOf(optionsSchema.safeParse(options), options);
}

export function checkServerOptions(options: unknown): readonly OptionProblem[] {
  return problemsOf(serverSchema.safeParse(options), options);
}

/** Checks the constraints that involve more than one value. */
function checkTogether(
  options: z.infer<typeof protocolFields>,
  context: z.core.$RefinementCtx,
): void {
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

function isZoneOrEmpty(text: string): boolean {
  return text === '' || isZoneName(text);
}

function isHttpAddress(text: string): boolean {
  return parseHttpAddress(text) !== undefined;
}

function checkNetwork({ listen, advertise }: ServerOptions, context: z.core.$RefinementCtx): void {
  if (listen !== undefined) {
    const result = readNetwork(listen, advertise);
    if (!('reason' in result)) return;
    context.addIssue({ code: 'custom', path: [result.key], message: result.reason });
  } else if (advertise !== undefined) {
    context.addIssue({ code: 'custom', path: ['advertise'], message: 'needs listen to be set' });
  }
}

function problemsOf(
  result: z.core.util.SafeParseResult<unknown>,
  options: unknown,
): readonly OptionProblem[] {
  return (result.error?.issues ?? []).flatMap((issue): OptionProblem[] => {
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
