/**
 * What the verbs that write have in common: flags, conditions and sending. A verb is an operation
 * that users can type, such as `put`.
 */

import type { Client, Condition, OperationReply } from '../../core/client/index.ts';
import type { KeyOperation, ReplyTo } from '../../core/store/kv/operations/index.ts';
import type { Fields, ValuesOf } from '../syntax/fields.ts';
import {
  NODE,
  type Answer,
  type RunOptions,
  type Syntax,
  type Values,
  type Verb,
  type WriteRequest,
} from '../syntax/verb.ts';
import { errorOfWrite } from './write-errors.ts';

export const REQUEST_FLAGS = {
  requestId: {
    type: 'text',
    description: 'repeat the request with this id: it takes effect at most once',
    placeholder: 'ID',
  },
  node: NODE,
} as const;

/**
 * The flags that set a value's kind. JSON input has neither, because a JSON value names its own
 * kind. Commands have no --base64, because `put` reads bytes from a file instead.
 */
export const KIND_FLAGS = {
  text: {
    type: 'switch',
    description: 'values are text, even if they are digits',
    notIn: ['json'],
  },
  base64: {
    type: 'switch',
    description: 'values are bytes, written as base64',
    excludes: 'text',
    notIn: ['json', 'command'],
  },
} as const;

export const CONDITION_FLAGS = {
  ifAbsent: { type: 'switch', description: 'only if the key has no value' },
  ifVersion: {
    type: 'count',
    description: 'only if the key has this version',
    placeholder: 'N',
    excludes: 'ifAbsent',
  },
  ifValue: {
    type: 'value',
    description: 'only if the key holds this value',
    placeholder: 'X',
    excludes: 'ifVersion',
  },
  ifPresent: { type: 'switch', description: 'only if the key has a value', excludes: 'ifValue' },
} as const;

/**
 * The flags of a write that cannot create a key. --if-absent is of no use there and is hidden, but
 * `omnikv entries` must be able to print a logged write that has it.
 */
export const EXISTING_KEY_FLAGS = {
  ...CONDITION_FLAGS,
  ifAbsent: { ...CONDITION_FLAGS.ifAbsent, notIn: ['command', 'help'] },
  ...KIND_FLAGS,
} as const;

export const TTL = { type: 'ttl', placeholder: 'DURATION', jsonName: 'ttlMs' } as const;

export function conditionOf(values: ValuesOf<typeof CONDITION_FLAGS>): Condition | undefined {
  if (values.ifVersion !== undefined) return { kind: 'version', version: values.ifVersion };
  if (values.ifValue !== undefined) return { kind: 'equal', value: values.ifValue };
  if (values.ifPresent === true) return { kind: 'present' };
  return values.ifAbsent === true ? { kind: 'absent' } : undefined;
}

/** The inverse of `conditionOf`. */
export function valuesOfCondition(condition: Condition | undefined): Values {
  return {
    ifAbsent: condition?.kind === 'absent' || undefined,
    ifVersion: condition?.kind === 'version' ? condition.version : undefined,
    ifValue: condition?.kind === 'equal' ? condition.value : undefined,
    ifPresent: condition?.kind === 'present' || undefined,
  };
}

type OperationOf<K> = Extract<KeyOperation, { readonly kind: K }>;

/** An operation on keys, which is either a request of its own or a statement of a transaction. */
export interface Write<
  K extends KeyOperation['kind'] = KeyOperation['kind'],
  S extends OperationReply['kind'] = OperationReply['kind'],
  A extends Fields = Fields,
  F extends Fields = Fields,
> extends Syntax<OperationOf<NoInfer<K>>, A, F> {
  readonly kind: K;
  readonly summary: string;
  /** The kind of the successful reply. */
  readonly success: S & NoInfer<ReplyTo<OperationOf<K>>['kind']>;
  answer(
    operation: OperationOf<NoInfer<K>>,
    reply: Extract<OperationReply, { kind: NoInfer<S> }>,
  ): Answer;
}

export function writeVerb<
  K extends KeyOperation['kind'],
  S extends OperationReply['kind'],
  const A extends Fields,
  const F extends Fields,
>(
  write: Write<K, S, A, F>,
): Verb<WriteRequest, A, F & typeof REQUEST_FLAGS> & { readonly statement: Write } {
  // The cast is safe because callers look a verb up by the kind of the operation.
  const statement = write as unknown as Write;
  return {
    ...write,
    statement,
    flags: { ...write.flags, ...REQUEST_FLAGS },
    build: (values) => {
      const { requestId, node } = values as ValuesOf<typeof REQUEST_FLAGS>;
      return { kind: 'change', operation: write.build(values), requestId, node };
    },
    valuesOf: ({ operation, requestId, node }) => ({
      ...statement.valuesOf(operation as KeyOperation),
      requestId,
      node,
    }),
    run: async (client, request, options) =>
      answerOfWrite(
        statement,
        request.operation as KeyOperation,
        await sendWrite(client, request, options),
      ),
  };
}

/** Throws unless the reply is the successful one. */
export function answerOfWrite(
  write: Write,
  operation: KeyOperation,
  reply: OperationReply,
): Answer {
  if (reply.kind !== write.success) throw errorOfWrite(operation, reply);
  return write.answer(operation, reply);
}

export async function sendWrite(
  client: Client,
  { operation, requestId, node }: WriteRequest,
  { deadlineMs, changesAs }: RunOptions,
): Promise<OperationReply> {
  // A one-shot is a write with its own request id instead of a client session. A session always
  // talks to the leader, so a request for a given node must be a one-shot.
  const isOneShot = changesAs === 'oneShots' || requestId !== undefined || node !== undefined;
  return await client.send(operation, { isOneShot, requestId, node, deadlineMs });
}
