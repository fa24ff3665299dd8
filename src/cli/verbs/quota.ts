import { joinAdvice, omnikv } from '../../core/base/advice/index.ts';
import { READ_INDEX } from '../../core/client/coordination/read-index.ts';
import {
  describeEviction,
  describeUsage,
  quotaProblem,
  type Usage,
} from '../../core/admin/status/store-usage.ts';
import type { Client, NodeStatus } from '../../core/client/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import {
  EVICTION_POLICIES,
  isEvictionPolicy,
  type PolicyChange,
} from '../../core/store/kv/model/eviction.ts';
import { REDIS_DATABASES } from '../../core/store/kv/model/format-constants.ts';
import type { SetQuota } from '../../core/store/kv/operations/set-quota.ts';
import { defineVerb, type Answer, type UsageRequest, type WriteRequest } from '../syntax/verb.ts';
import { foreignReplyError } from './write-errors.ts';
import { REQUEST_FLAGS, sendWrite } from './write-verb.ts';

type QuotaRequest = UsageRequest | (WriteRequest & { readonly operation: SetQuota });

export const QUOTA = defineVerb({
  name: 'quota',
  summary: 'show the usage and the quota, or set the quota or an eviction policy',
  args: {
    size: {
      type: 'size',
      description: 'the new quota, such as 512MiB, or none',
      jsonName: 'quotaBytes',
    },
  },
  flags: {
    evict: {
      type: 'text',
      description: `what a full store evicts from the database: ${EVICTION_POLICIES.join(', ')}`,
      placeholder: 'POLICY',
    },
    db: { type: 'count', description: 'the Redis database for --evict', placeholder: 'N' },
    allDbs: { type: 'switch', description: 'set the policy of all databases', excludes: 'db' },
    ...REQUEST_FLAGS,
  },
  build: ({ size, evict, db, allDbs, requestId, node }): QuotaRequest => {
    const change = policyChangeOf(evict, allDbs === true ? 'all' : db);
    if (size === undefined && change === undefined) return { kind: 'usage', node };
    const operation: SetQuota = {
      kind: 'setQuota',
      quotaBytes: size === 'none' ? undefined : size,
      ...(change && { eviction: { ...change, keepsQuota: size === undefined } }),
    };
    return { kind: 'change', operation, requestId, node };
  },
  valuesOf: (request) => {
    if (request.kind === 'usage') return { node: request.node };
    const { operation, requestId, node } = request;
    const { eviction } = operation;
    const size = eviction?.keepsQuota === true ? undefined : (operation.quotaBytes ?? 'none');
    const allDbs = (eviction !== undefined && eviction.db === undefined) || undefined;
    return { size, evict: eviction?.policy, db: eviction?.db, allDbs, requestId, node };
  },
  run: async (client, request, options) => {
    if (request.kind === 'usage') {
      return usageAnswer(await readUsage(client, request.node, options.deadlineMs));
    }
    const reply = await sendWrite(client, request, options);
    if (reply.kind !== 'quotaSet') throw foreignReplyError();
    return await changeAnswer(client, request.operation, reply.usedBytes, options.deadlineMs);
  },
});

const NATIVE_KEYS_WARNING =
  'database 0 includes the keys of omnikv put and of the library, so these can be evicted too';

function policyChangeOf(policy?: string, db?: number | 'all'): PolicyChange | undefined {
  if (policy === undefined && db === undefined) return undefined;
  const wrong = (message: string) =>
    new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: [omnikv`quota --evict allkeys-lru --db 1`],
    });
  if (policy === undefined) throw wrong('--db and --all-dbs need --evict');
  if (!isEvictionPolicy(policy)) throw wrong(`--evict is one of ${EVICTION_POLICIES.join(', ')}`);
  // A policy deletes data, so no database is a default.
  if (db === undefined) throw wrong('--evict needs --db or --all-dbs');
  if (db === 'all') return { policy, db: undefined };
  if (db < REDIS_DATABASES) return { policy, db };
  throw wrong(`--db is a number from 0 to ${REDIS_DATABASES - 1}`);
}

/** The reply to the write has only the usage, so the policies are read afterwards if they matter. */
async function changeAnswer(
  client: Client,
  { quotaBytes, eviction }: SetQuota,
  usedBytes: number,
  deadlineMs: number,
): Promise<Answer> {
  const written = { usedBytes, quotaBytes: quotaBytes ?? null };
  if (eviction === undefined && quotaProblem(written) === undefined) return usageAnswer(written);
  const usage = await readUsage(client, undefined, deadlineMs).catch((error: unknown) => {
    // The write has succeeded, so a failed read must not fail the command.
    if (error instanceof OmnikvError) return undefined;
    throw error;
  });
  if (eviction === undefined) return usageAnswer(usage?.evictableBytes ? usage : written);
  const answer = usage === undefined ? { json: { usedBytes } } : usageAnswer(usage, true);
  if (eviction.policy === 'noeviction' || (eviction.db ?? 0) !== 0) return answer;
  return {
    json: { ...answer.json, warning: NATIVE_KEYS_WARNING },
    print: (output) => {
      if (usage !== undefined) usageAnswer(usage).print?.(output);
      output.warn(NATIVE_KEYS_WARNING);
    },
  };
}

/**
 * Reads the size of the stored data from a node's status. A linearizable read of no keys comes
 * first, and the status is current if the node has applied the log as far as that read.
 */
async function readUsage(
  client: Client,
  firstNode: number | undefined,
  deadlineMs: number,
): Promise<Usage> {
  const { appliedIdx } = await client.send(READ_INDEX, { node: firstNode, deadlineMs });
  const statusOf = async (node: number | undefined) =>
    JSON.parse((await client.send({ kind: 'status' }, { node, deadlineMs })).json) as NodeStatus;
  const usageOf = (status: NodeStatus) =>
    status.appliedIdx >= appliedIdx ? status.store : undefined;
  const first = await statusOf(firstNode);
  const usage = usageOf(first) ?? usageOf(await statusOf(first.leader ?? undefined));
  if (usage !== undefined) return usage;
  throw new OmnikvError('OMNIKV_NO_QUORUM', 'the leader changed while the usage was read', {
    suggestions: [omnikv`quota`],
  });
}

function usageAnswer(usage: Usage, showsEviction = describeEviction(usage).length > 0): Answer {
  const { usedBytes, quotaBytes, eviction, evictedKeyCount } = usage;
  return {
    json: { usedBytes, quotaBytes, ...(showsEviction && { eviction, evictedKeyCount }) },
    print: (output) => {
      output.line(describeUsage(usage));
      for (const line of describeEviction(usage)) output.line(line);
      const warning = quotaProblem(usage);
      if (warning !== undefined && !output.isJson)
        output.note(joinAdvice([warning.sentence, ...warning.actions], '; '));
    },
  };
}
