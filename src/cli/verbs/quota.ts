import { describeUsage, quotaWarning, type Usage } from '../../core/admin/status/store-usage.js';
import type { Client, NodeStatus } from '../../core/client/index.js';
import { OmnikvError } from '../../core/errors.js';
import type { SetQuota } from '../../core/kv/operations/set-quota.js';
import { defineVerb, type Answer, type UsageRequest, type WriteRequest } from '../syntax/verb.js';
import { foreignReplyError } from './write-errors.js';
import { REQUEST_FLAGS, sendWrite } from './write-verb.js';

type QuotaRequest = UsageRequest | (WriteRequest & { readonly operation: SetQuota });

export const QUOTA = defineVerb({
  name: 'quota',
  summary: 'show the usage and the quota, or set the quota',
  args: {
    size: {
      type: 'size',
      description: 'the new quota, such as 512MiB, or none',
      jsonName: 'quotaBytes',
    },
  },
  flags: REQUEST_FLAGS,
  build: ({ size, requestId, node }): QuotaRequest => {
    if (size === undefined) return { kind: 'usage', node };
    const quotaBytes = size === 'none' ? undefined : size;
    return { kind: 'change', operation: { kind: 'setQuota', quotaBytes }, requestId, node };
  },
  valuesOf: (request) => {
    if (request.kind === 'usage') return { node: request.node };
    const { operation, requestId, node } = request;
    return { size: operation.quotaBytes ?? 'none', requestId, node };
  },
  run: async (client, request, options) => {
    if (request.kind === 'usage') {
      return usageAnswer(await readUsage(client, request.node, options.deadlineMs));
    }
    const reply = await sendWrite(client, request, options);
    if (reply.kind !== 'quotaSet') throw foreignReplyError();
    return usageAnswer({
      usedBytes: reply.usedBytes,
      quotaBytes: request.operation.quotaBytes ?? null,
    });
  },
});

/**
 * Reads the size of the stored data from a node's status. A linearizable read of no keys comes
 * first, and the status is current if the node has applied the log as far as that read.
 */
async function readUsage(
  client: Client,
  firstNode: number | undefined,
  deadlineMs: number,
): Promise<Usage> {
  const readIndex = {
    kind: 'getMany',
    keys: [],
    consistency: 'linearizable',
    omitsValues: true,
  } as const;
  const { appliedIdx } = await client.send(readIndex, { node: firstNode, deadlineMs });
  const statusOf = async (node: number | undefined) =>
    JSON.parse((await client.send({ kind: 'status' }, { node, deadlineMs })).json) as NodeStatus;
  const usageOf = (status: NodeStatus) =>
    status.appliedIdx >= appliedIdx ? status.store : undefined;
  const first = await statusOf(firstNode);
  const usage = usageOf(first) ?? usageOf(await statusOf(first.leader ?? undefined));
  if (usage !== undefined) return usage;
  throw new OmnikvError('OMNIKV_NO_QUORUM', 'the leader changed while the usage was read', {
    suggestions: ['omnikv quota'],
  });
}

function usageAnswer(usage: Usage): Answer {
  return {
    json: { usedBytes: usage.usedBytes, quotaBytes: usage.quotaBytes },
    print: (output) => {
      output.line(describeUsage(usage));
      const warning = quotaWarning(usage);
      if (warning !== undefined && !output.isJson) output.note(warning);
    },
  };
}
