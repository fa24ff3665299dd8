/**
 * Runs one operation of a batch or a shell, and says how it ended: ok, failed or unknown (C4).
 *
 * A change is a one-shot if a person waits for it: what ended unknown carries a request id, and
 * a line that repeats it at most once (C5). Many changes go under sessions, so that they do not
 * push the one-shots of others out of memory (K6). Only what no operation is to blame for is thrown.
 */

import type {
  Client,
  OperationReply,
  ScanItem,
  Value,
  VersionedValue,
} from '../../core/client/index.js';
import { OmnikvError, UnknownOutcomeError, type ErrorId } from '../../core/errors.js';
import type { Said } from '../verbs/index.js';
import { AnsweredError } from '../terminal/answered-error.js';
import { formatOperation } from '../verbs/format-operation.js';
import type { JsonObject, Output } from '../terminal/output.js';
import {
  itemToJson,
  scanLine,
  valueToLine,
  versionedToJson,
  writeValue,
} from '../terminal/render-value.js';
import { commandLine } from '../../core/text.js';
import { keysOf, print, verbOf, type KeyOperation, type ScanRequest } from '../verbs/index.js';

export type Answer =
  | { readonly kind: 'stored'; readonly version: number }
  | { readonly kind: 'value'; readonly found: VersionedValue }
  /** `get --default` of a key without a value. */
  | { readonly kind: 'fallback'; readonly text: string }
  | { readonly kind: 'count'; readonly count: number }
  | {
      readonly kind: 'items';
      readonly items: readonly ScanItem[];
      readonly isKeysOnly: boolean;
      /** There is more than one answer holds. */
      readonly hasMore: boolean;
    };

export type Outcome =
  | { readonly kind: 'ok'; readonly answer: Answer }
  /** `facts`: what the answer has beside the error. */
  | {
      readonly kind: 'failed' | 'unknown';
      readonly error: OmnikvError;
      readonly facts: JsonObject;
    };

/** One answer holds no more of a scan. */
const MAX_ITEMS = 10_000;
const MAX_ITEMS_LENGTH = 8 * 1024 * 1024;
const MAX_SHOWN_LINE = 1_000;

export interface RunOptions {
  readonly deadlineMs: number;
  readonly changesAs: 'oneShots' | 'sessions';
}

export async function runOperation(
  client: Client,
  operation: KeyOperation,
  options: RunOptions,
): Promise<Outcome> {
  try {
    return { kind: 'ok', answer: await answerOf(client, operation, options) };
  } catch (error) {
    if (error instanceof AnsweredError) {
      return { kind: 'failed', error: error.error, facts: error.answer };
    }
    if (error instanceof UnknownOutcomeError) return unknown(operation, error);
    if (error instanceof OmnikvError) return { kind: 'failed', error, facts: {} };
    throw error;
  }
}

/** Throws AnsweredError if nothing was changed or found, and what the client throws. */
export async function answerOf(
  client: Client,
  operation: KeyOperation,
  options: RunOptions,
): Promise<Answer> {
  const { deadlineMs } = options;
  switch (operation.kind) {
    case 'change':
      return answerOfReply(operation, await change(client, operation, options));
    case 'get': {
      const { key, consistency, node, fallback } = operation;
      const found = await client.get(key, { consistency, node, deadlineMs });
      if (found !== undefined) return { kind: 'value', found };
      if (fallback !== undefined) return { kind: 'fallback', text: fallback };
      throw notFound(key);
    }
    case 'scan':
      return await scan(client, operation.request, deadlineMs);
  }
}

async function change(
  client: Client,
  { operation, requestId, node }: Change,
  { deadlineMs, changesAs }: RunOptions,
): Promise<OperationReply> {
  // A session keeps to the leader: only a one-shot can begin at a node.
  const isOneShot = changesAs === 'oneShots' || requestId !== undefined || node !== undefined;
  if (isOneShot) return await client.execute(operation, { deadlineMs, requestId, node });
  return await client.change(operation, { deadlineMs });
}

type Change = Extract<KeyOperation, { kind: 'change' }>;

function answerOfReply(operation: Change, reply: OperationReply): Answer {
  const [key = ''] = keysOf(operation);
  const said = print(operation);
  switch (reply.kind) {
    case 'stored':
      return { kind: 'stored', version: reply.version };
    case 'deleted':
      return { kind: 'count', count: reply.count };
    case 'number': {
      const { value, version } = reply;
      return { kind: 'value', found: { value: { kind: 'u64', value }, version } };
    }
    case 'swapped':
      return { kind: 'value', found: { value: said.new as Value, version: reply.version } };
    case 'conditionFailed':
      throw conditionFailed(key, said, reply.actual);
    case 'notANumber':
      throw unchanged(
        'OMNIKV_NOT_A_NUMBER',
        key,
        'holds text or bytes, and one can add to a number only',
        [keyCommand('put', [key, '5'])],
      );
    case 'overflow':
      throw unchanged('OMNIKV_OVERFLOW', key, 'would be larger than 18446744073709551615');
  }
}

/** Behind `--` a key may begin with a dash. */
function keyCommand(verb: string, words: readonly string[], flags: readonly string[] = []): string {
  const hasDash = words.some((word) => word.startsWith('-'));
  const rest = hasDash ? [...flags, '--', ...words] : [...words, ...flags];
  return commandLine(['omnikv', verb, ...rest]);
}

function unchanged(
  code: ErrorId,
  key: string,
  problem: string,
  next: readonly string[] = [],
): OmnikvError {
  return new OmnikvError(code, `${JSON.stringify(key)} ${problem}`, {
    suggestions: [...next, keyCommand('get', [key], ['--meta'])],
  });
}

function conditionFailed(
  key: string,
  said: Said,
  actual: VersionedValue | undefined,
): AnsweredError {
  const { problem, next } = whyFailed(key, said, actual);
  return new AnsweredError(unchanged('OMNIKV_CONDITION_FAILED', key, problem, next), {
    actual: actual === undefined ? null : versionedToJson(actual),
  });
}

interface Failure {
  readonly problem: string;
  readonly next?: readonly string[];
}

function whyFailed(key: string, said: Said, actual: VersionedValue | undefined): Failure {
  const old = said.old as Value | undefined;
  const ifVersion = said.ifVersion as number | undefined;
  if (actual === undefined) {
    const wanted = ifVersion === undefined ? shortValue(old!) : `version ${ifVersion}`;
    return { problem: `has no value, and ${wanted} was asked for` };
  }
  const { version, value } = actual;
  const shown = shortValue(value);
  if (ifVersion !== undefined) {
    return { problem: `holds ${shown} at version ${version}, not at version ${ifVersion}` };
  }
  if (old === undefined) return { problem: `already has a value: ${shown} (version ${version})` };
  const digits = String(old.value);
  const areBytes = old.kind === 'bytes' || value.kind === 'bytes';
  if (areBytes || old.kind === value.kind || digits !== String(value.value)) {
    return {
      problem: `holds ${shown} at version ${version}, and ${shortValue(old)} was asked for`,
    };
  }
  // A number and a text look the same.
  const isText = value.kind === 'text';
  const kinds = isText ? ['text', 'number'] : ['number', 'text'];
  const words = [key, digits, String((said.new as Value).value)];
  return {
    problem: `holds the ${kinds[0]} ${digits}, not the ${kinds[1]} ${digits}`,
    next: [keyCommand('cas', words, isText ? ['--text'] : [])],
  };
}

function shortValue(value: Value): string {
  const line = valueToLine(value);
  return line.length > 60 ? `${line.slice(0, 60)}…` : line;
}

function notFound(key: string): OmnikvError {
  const suggestions = [
    keyCommand('put', [key, '5']),
    'omnikv scan',
    keyCommand('get', [key], ['--default', '0']),
  ];
  return new OmnikvError('OMNIKV_KEY_NOT_FOUND', `${JSON.stringify(key)} has no value`, {
    suggestions,
  });
}

async function scan(client: Client, request: ScanRequest, deadlineMs: number): Promise<Answer> {
  const { limit = Infinity, isKeysOnly } = request;
  const wanted = Math.min(limit, MAX_ITEMS);
  const options = {
    ...request,
    deadlineMs,
    // One more says that there is more.
    limit: wanted + (limit > wanted ? 1 : 0),
  };
  const items: ScanItem[] = [];
  let length = 0;
  for await (const page of client.scanPages(options)) {
    for (const item of page.items) {
      const isFull = items.length === wanted || length > MAX_ITEMS_LENGTH;
      if (isFull) return { kind: 'items', items, isKeysOnly, hasMore: true };
      items.push(item);
      length += item.key.length + (item.value.kind === 'u64' ? 8 : item.value.value.length);
    }
  }
  return { kind: 'items', items, isKeysOnly, hasMore: false };
}

function unknown(operation: KeyOperation, error: UnknownOutcomeError): Outcome {
  const { requestId } = error;
  const isExpired = error.code === 'OMNIKV_REQUEST_EXPIRED';
  if (isExpired || requestId === undefined || operation.kind !== 'change') {
    return { kind: 'unknown', error: withReads(error, operation), facts: {} };
  }
  const line = formatOperation({ ...operation, requestId });
  const isShort = line.length <= MAX_SHOWN_LINE;
  const next = isShort ? line : `the same operation with the request id ${requestId}`;
  const message = `${error.message}; request id ${requestId}`;
  return {
    kind: 'unknown',
    error: new OmnikvError(error.code, message, { suggestions: [next], cause: error }),
    facts: { requestId },
  };
}

/** Without a request id, only reading tells. */
function withReads(error: UnknownOutcomeError, operation: KeyOperation): OmnikvError {
  const suggestions = keysOf(operation).map((key) => keyCommand('get', [key]));
  return new OmnikvError(error.code, error.message, {
    suggestions: suggestions.slice(0, 3),
    cause: error,
  });
}

/** What a command prints when its operation was done. */
export function writeAnswer(output: Output, operation: KeyOperation, answer: Answer): void {
  output.success({ ...named(operation), ...answerToJson(answer) });
  printAnswer(output, answer);
}

/** As text; nothing under --json. */
export function printAnswer(output: Output, answer: Answer): void {
  switch (answer.kind) {
    case 'stored':
      return;
    case 'value':
      writeValue(output, answer.found.value);
      return;
    case 'fallback':
      output.line(answer.text);
      return;
    case 'count':
      output.line(String(answer.count));
      return;
    case 'items':
      for (const item of answer.items) output.line(scanLine(item, answer.isKeysOnly));
      if (answer.hasMore) output.note('there is more: --from KEY goes on from a key');
  }
}

/** The object of one operation in a stream of answers. */
export function outcomeToJson(operation: KeyOperation | undefined, outcome: Outcome): JsonObject {
  const head = {
    ok: outcome.kind === 'ok',
    outcome: outcome.kind,
    ...(operation === undefined ? {} : { op: verbOf(operation), ...named(operation) }),
  };
  if (outcome.kind === 'ok') return { ...head, ...answerToJson(outcome.answer) };
  const { code, message, exit, suggestions } = outcome.error;
  return { ...head, error: { code, message, exit, suggestions }, ...outcome.facts };
}

function named(operation: KeyOperation): JsonObject {
  if (operation.kind === 'scan') return {};
  const keys = keysOf(operation);
  return keys.length === 1 ? { key: keys[0] } : { keys };
}

function answerToJson(answer: Answer): JsonObject {
  switch (answer.kind) {
    case 'stored':
      return { version: answer.version };
    case 'value':
      return { value: versionedToJson(answer.found) };
    case 'fallback':
      return { value: null, default: answer.text };
    case 'count':
      return { count: answer.count };
    case 'items':
      return {
        items: answer.items.map((item) => itemToJson(item, answer.isKeysOnly)),
        ...(answer.hasMore ? { hasMore: true } : {}),
      };
  }
}
