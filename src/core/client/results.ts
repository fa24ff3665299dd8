/** Converts responses into the results or errors of calls. */

import { OmnikvError, type OmnikvErrorOptions } from '../base/errors.ts';
import { parseReport } from '../base/text.ts';
import type { OperationReply } from '../store/kv/operations/command.ts';
import type { Value } from '../store/kv/model/value.ts';
import type { NodeStatus } from '../store/wire/node-status.ts';
import type { Client } from './client.ts';
import type { CallOptions } from './options.ts';

/** The condition of a write did not hold. Nothing was changed. */
export class ConditionFailedError extends OmnikvError {
  override readonly name = 'ConditionFailedError';
  /** What the key held, or undefined if it had no value. */
  readonly actual: { readonly value: Value['value']; readonly version: number } | undefined;

  /** The client creates this error when a conditional write fails. */
  constructor(
    message: string,
    actual: ConditionFailedError['actual'],
    options: OmnikvErrorOptions = { suggestions: [RETRY_WITH_VERSION] },
  ) {
    super('OMNIKV_CONDITION_FAILED', message, options);
    this.actual = actual;
  }
}

const RETRY_WITH_VERSION =
  'Look at `actual` of the error, or read the key with entry(), and try again with its version.';

type ReplyKind = OperationReply['kind'];

/** Returns the reply if it has this kind, and otherwise throws the matching error. */
export function expectReply<K extends ReplyKind>(
  reply: OperationReply,
  kind: K,
  key: string,
): Extract<OperationReply, { kind: K }> {
  if (reply.kind === kind) return reply as Extract<OperationReply, { kind: K }>;
  throw errorOfReply(reply, key);
}

/**
 * Returns the error for a reply that reports a failed write, which changed nothing. The key is
 * quoted as JSON because it may contain any character.
 */
export function errorOfReply(reply: OperationReply, key: string): OmnikvError {
  const name = JSON.stringify(key);
  switch (reply.kind) {
    case 'conditionFailed': {
      const { actual } = reply;
      const holds =
        actual === undefined ? 'has no value' : `holds another value (version ${actual.version})`;
      return new ConditionFailedError(
        `${name} ${holds}`,
        actual && { value: actual.value.value, version: actual.version },
      );
    }
    case 'notANumber':
      return new OmnikvError('OMNIKV_NOT_A_NUMBER', `${name} does not hold a number`);
    case 'overflow':
      return new OmnikvError('OMNIKV_OVERFLOW', `the sum for ${name} is larger than 64 bits hold`);
    case 'underflow':
      return new OmnikvError('OMNIKV_UNDERFLOW', `${name} would go below zero`);
    case 'quotaExceeded':
      return new OmnikvError('OMNIKV_QUOTA_EXCEEDED', `writing ${name} would exceed the quota`);
    default:
      return new OmnikvError(
        'OMNIKV_PROTOCOL',
        `"${reply.kind}" is not an answer to this operation`,
      );
  }
}

/** Asks one node for its status. The node may run another version, so the JSON is checked. */
export async function nodeStatus(
  client: Pick<Client, 'send'>,
  pid: number,
  options: CallOptions = {},
): Promise<NodeStatus> {
  const { json } = await client.send({ kind: 'status' }, { ...options, node: pid });
  let status: unknown;
  try {
    status = parseReport(json);
  } catch (cause) {
    throw new OmnikvError('OMNIKV_PROTOCOL', `the status of node ${pid} is not JSON`, { cause });
  }
  if (typeof status !== 'object' || status === null || !('pid' in status) || status.pid !== pid) {
    throw new OmnikvError('OMNIKV_PROTOCOL', `the status of node ${pid} does not name it`);
  }
  return status as NodeStatus;
}
