/** The operation `transaction` as users type it, and how its replies are shown. */

import type { Client, OperationReply, VersionedValue } from '../../core/client/index.ts';
import { adviceOf, OmnikvError } from '../../core/base/errors.ts';
import { MAX_TRANSACTION_REPLY_BYTES } from '../../core/store/kv/model/format-constants.ts';
import {
  keysOf,
  type Check,
  type ReplyTo,
  type BasicStatement,
  type Transaction,
} from '../../core/store/kv/operations/index.ts';
import { formatBytes } from '../../core/base/text.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import { valueToLine, versionedToJson } from '../terminal/render-value.ts';
import {
  formatPart,
  formatScript,
  parseScript,
  WRITE_OF,
  type BasicTransaction,
} from './transaction-script.ts';
import { defineVerb, valueAnswer, type Answer, type WriteRequest } from '../syntax/verb.ts';
import {
  conditionError,
  describeContent,
  errorOfWrite,
  foreignReplyError,
  quotaError,
  shortened,
} from './write-errors.ts';
import { answerOfWrite, REQUEST_FLAGS, sendWrite } from './write-verb.ts';

type Reply<Kind> = Extract<ReplyTo<Transaction>, { kind: Kind }>;

/**
 * The time limit for reading the key that made a transaction fail. After it, the error is reported
 * without the key's value.
 */
const MAX_LOOKUP_MS = 1_000;

export const TRANSACTION = defineVerb({
  name: 'transaction',
  summary: "run statements together or not at all: transaction 'check a 5; incr a; put b 6'",
  args: {
    statements: {
      type: 'script',
      description: 'statements separated by ; or - for standard input',
      isRequired: true,
    },
  },
  flags: REQUEST_FLAGS,
  build: ({
    statements,
    requestId,
    node,
  }): WriteRequest & { readonly operation: BasicTransaction } => {
    const { operation, warning } = parseScript(statements);
    return { kind: 'change', operation, requestId, node, warning };
  },
  valuesOf: ({ operation, requestId, node }) => ({
    statements: formatScript(operation),
    requestId,
    node,
  }),
  run: async (client, request, options) => {
    const { operation } = request;
    const reply = await sendWrite(client, request, options);
    switch (reply.kind) {
      case 'committed':
        return committedAnswer(operation, reply);
      case 'checkFailed':
        throw checkError(operation, reply);
      case 'aborted':
        throw await abortError(
          client,
          operation,
          reply,
          Math.min(options.deadlineMs, MAX_LOOKUP_MS),
        );
      case 'quotaExceeded':
        throw quotaError('the transaction');
      default:
        throw foreignReplyError();
    }
  },
});

function committedAnswer(
  { statements }: BasicTransaction,
  { version, replies }: Reply<'committed'>,
): Answer {
  if (replies.length !== statements.length) throw foreignReplyError();
  const answers = statements.map((statement, at) => answerOfStatement(statement, replies[at]!));
  const results = statements.map((statement, at) => ({
    op: statement.kind === 'read' ? 'get' : WRITE_OF[statement.kind].name,
    ...('key' in statement ? { key: statement.key } : { keys: statement.keys }),
    ...answers[at]!.json,
  }));
  return {
    json: { version, results },
    print: (output) => answers.forEach(({ print }) => print?.(output)),
    found: answers.flatMap(({ found = [] }) => found),
  };
}

function answerOfStatement(statement: BasicStatement, reply: OperationReply): Answer {
  if (statement.kind !== 'read') return answerOfWrite(WRITE_OF[statement.kind], statement, reply);
  if (reply.kind !== 'found') throw foreignReplyError();
  const { actual } = reply;
  if (actual === undefined) {
    return {
      json: { value: null },
      print: (output) => {
        // The empty line keeps later results at their positions.
        output.line('');
        if (!output.isJson) output.note(`${JSON.stringify(statement.key)} has no value`);
      },
    };
  }
  if (actual.value.kind !== 'bytes') return valueAnswer(actual);
  // Raw bytes would run into the next result.
  return { ...valueAnswer(actual), print: (output) => output.line(valueToLine(actual.value)) };
}

function checkError({ checks }: BasicTransaction, { at, actual }: Reply<'checkFailed'>): Error {
  const check = checks[at];
  if (check?.kind !== 'key') return foreignReplyError();
  return failure(at, check, conditionError(check.key, check.condition, actual));
}

async function abortError(
  client: Client,
  { checks, statements }: BasicTransaction,
  { at, reply }: Reply<'aborted'>,
  deadlineMs: number,
): Promise<Error> {
  const statement = statements[at];
  if (statement === undefined) return foreignReplyError();
  const position = checks.length + at;
  if (reply.kind === 'replyTooLarge') {
    const message = `the results would exceed ${formatBytes(MAX_TRANSACTION_REPLY_BYTES)} together`;
    return failure(position, statement, new OmnikvError('OMNIKV_TRANSACTION_TOO_LARGE', message));
  }
  if (statement.kind === 'read') return foreignReplyError();
  const cause = errorOfWrite(statement, reply);
  if (cause instanceof AnsweredError) return failure(position, statement, cause);
  // The reply to a failed incr or decr does not say what the key holds, so read it.
  const key = keysOf(statement)[0]!;
  let found: VersionedValue | undefined;
  try {
    ({ found } = await client.send(
      { kind: 'get', key, consistency: 'linearizable' },
      { deadlineMs },
    ));
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return failure(position, statement, cause);
  }
  const actual = found === undefined ? null : versionedToJson(found);
  const content = `, and ${JSON.stringify(key)} now ${describeContent(found)}`;
  return failure(position, statement, new AnsweredError(cause, { actual }), content);
}

/** `at` counts checks and statements together, from 0. */
function failure(
  at: number,
  part: Check | BasicStatement,
  cause: OmnikvError | AnsweredError,
  ending = '',
): Error {
  const { error, answer } = cause instanceof AnsweredError ? cause : { error: cause, answer: {} };
  const statement = shortened(formatPart(part));
  const message = `statement ${at + 1} (${statement}) failed: ${error.message}; nothing was changed${ending}`;
  const key = 'key' in part ? part.key : 'keys' in part ? part.keys[0] : undefined;
  return new AnsweredError(new OmnikvError(error.code, message, { suggestions: adviceOf(error) }), {
    failed: { position: at + 1, statement, key },
    ...answer,
  });
}
