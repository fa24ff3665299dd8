/** The verbs that read. */

import { scanPages, type ScanItem } from '../../core/client/index.js';
import { OmnikvError } from '../../core/errors.js';
import { itemToJson, scanLine } from '../terminal/render-value.js';
import type { Fields } from './fields.js';
import {
  KEY,
  NODE,
  keyCommand,
  valueAnswer,
  type Answer,
  type GetRequest,
  type ScanRequest,
  type Verb,
} from './verb.js';

/** Limits of one answer in a batch or a shell. The scan command streams instead. */
const MAX_ITEMS = 10_000;
const MAX_ITEMS_LENGTH = 8 * 1024 * 1024;

const READ_FLAGS = {
  consistency: {
    type: 'text',
    description: 'how fresh the answer must be',
    choices: ['linearizable', 'local'],
  },
  node: NODE,
} as const;

function readVerb<R, const A extends Fields, const F extends Fields>(
  verb: Verb<R, A, F>,
): Verb<R, A, F> {
  return verb;
}

export const GET = readVerb({
  name: 'get',
  summary: 'print the value of a key',
  args: { key: KEY },
  flags: {
    default: {
      type: 'text',
      description: 'print this where the key has no value',
      placeholder: 'X',
    },
    ...READ_FLAGS,
  },
  build: ({ key, default: fallback, consistency, node }): GetRequest => {
    return {
      kind: 'get',
      key,
      fallback,
      consistency: consistency === 'local' ? 'local' : 'linearizable',
      node,
    };
  },
  valuesOf: ({ key, fallback, consistency, node }) => ({
    key,
    default: fallback,
    consistency,
    node,
  }),
  run: async (client, { key, fallback, consistency, node }, { deadlineMs }) => {
    const { found } = await client.send({ kind: 'get', key, consistency }, { node, deadlineMs });
    if (found !== undefined) return valueAnswer(found);
    if (fallback !== undefined)
      return { json: { value: null, default: fallback }, print: (output) => output.line(fallback) };
    throw new OmnikvError('OMNIKV_KEY_NOT_FOUND', `${JSON.stringify(key)} has no value`, {
      suggestions: [
        keyCommand('put', [key, '5']),
        'omnikv scan',
        keyCommand('get', [key], ['--default', '0']),
      ],
    });
  },
});

export const SCAN = readVerb({
  name: 'scan',
  summary: 'list keys and values in the order of the keys',
  args: { prefix: { type: 'text', description: 'only keys that begin with it' } },
  flags: {
    from: { type: 'text', description: 'the first key, inclusive', placeholder: 'KEY' },
    to: { type: 'text', description: 'the last key, exclusive', placeholder: 'KEY' },
    limit: { type: 'count', description: 'at most so many', placeholder: 'N', min: 1 },
    reverse: { type: 'switch', description: 'from the last key down' },
    keys: { type: 'switch', description: 'keys only' },
    ...READ_FLAGS,
  },
  build: ({ prefix = '', reverse = false, keys = false, consistency, ...rest }): ScanRequest => ({
    ...rest,
    kind: 'scan',
    prefix,
    isReverse: reverse,
    isKeysOnly: keys,
    consistency: consistency === 'local' ? 'local' : 'linearizable',
  }),
  valuesOf: (request) => ({ ...request, reverse: request.isReverse, keys: request.isKeysOnly }),
  run: async (client, request, { deadlineMs }) => {
    const { limit = Infinity, isKeysOnly } = request;
    const items: ScanItem[] = [];
    let length = 0;
    // One item beyond the maximum shows that there are more.
    const options = { ...request, deadlineMs, limit: Math.min(limit, MAX_ITEMS + 1) };
    for await (const page of scanPages(client, options)) {
      for (const item of page.items) {
        if (items.length === MAX_ITEMS || length > MAX_ITEMS_LENGTH)
          return itemsAnswer(items, isKeysOnly, true);
        items.push(item);
        length += item.key.length + (item.value.kind === 'u64' ? 8 : item.value.value.length);
      }
    }
    return itemsAnswer(items, isKeysOnly, false);
  },
});

function itemsAnswer(items: readonly ScanItem[], isKeysOnly: boolean, hasMore: boolean): Answer {
  return {
    json: {
      items: items.map((item) => itemToJson(item, isKeysOnly)),
      ...(hasMore ? { hasMore } : {}),
    },
    print: (output) => {
      for (const item of items) output.line(scanLine(item, isKeysOnly));
      if (hasMore) output.note('there is more: --from KEY goes on from a key');
    },
  };
}
