/**
 * Turns an answer into the result of a call, or into an error.
 */

import { OmnikvError } from '../errors.js';
import type { OperationReply } from '../kv/operations/command.js';
import type { VersionedValue } from '../kv/model/value.js';
import type { NodeStatus } from '../wire/node-status.js';

/** The error of a change whose condition did not hold; it brings what the key holds instead. */
export class ConditionFailedError extends OmnikvError {
  override readonly name = 'ConditionFailedError';
  /** What the key held when the condition was judged; undefined: no value. */
  readonly actual: VersionedValue | undefined;

  constructor(message: string, actual: VersionedValue | undefined) {
    super('OMNIKV_CONDITION_FAILED', message);
    this.actual = actual;
  }
}

type ReplyKind = OperationReply['kind'];

/** Returns a reply of this kind. Any other one is thrown as an error. */
export function expectReply<K extends ReplyKind>(
  reply: OperationReply,
  kind: K,
  key: string,
): Extract<OperationReply, { kind: K }> {
  if (reply.kind === kind) return reply as Extract<OperationReply, { kind: K }>;
  throw errorOfReply(reply, key);
}

/** Nothing was changed, in each of these cases. Keys are printed as JSON: they may hold anything. */
function errorOfReply(reply: OperationReply, key: string): OmnikvError {
  const name = JSON.stringify(key);
  switch (reply.kind) {
    case 'conditionFailed': {
      const { actual } = reply;
      const holds =
        actual === undefined ? 'has no value' : `holds another value (version ${actual.version})`;
      return new ConditionFailedError(`${name} ${holds}`, actual);
    }
    case 'notANumber':
      return new OmnikvError('OMNIKV_NOT_A_NUMBER', `${name} does not hold a number`);
    case 'overflow':
      return new OmnikvError('OMNIKV_OVERFLOW', `the sum for ${name} is larger than 64 bits hold`);
    default:
      return new OmnikvError(
        'OMNIKV_PROTOCOL',
        `"${reply.kind}" is not an answer to this operation`,
      );
  }
}

/** It comes as JSON, of a program that may be another version. */
export function parseNodeStatus(json: string, pid: number): NodeStatus {
  let status: unknown;
  try {
    status = JSON.parse(json);
  } catch (cause) {
    throw new OmnikvError('OMNIKV_PROTOCOL', `the status of node ${pid} is not JSON`, { cause });
  }
  if (typeof status !== 'object' || status === null || !('pid' in status) || status.pid !== pid) {
    throw new OmnikvError('OMNIKV_PROTOCOL', `the status of node ${pid} does not name it`);
  }
  return status as NodeStatus;
}
