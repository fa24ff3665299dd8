import { scanPages, type ScanItem } from '../../core/client/index.ts';
import { itemToJson, scanLine } from '../terminal/render-value.ts';
import { defineVerb, READ_FLAGS, type Answer, type ScanRequest } from '../syntax/verb.ts';

/** Limits of one answer in a batch or a shell. The scan command streams instead. */
export const MAX_ITEMS = 10_000;
export const MAX_ITEMS_LENGTH = 8 * 1024 * 1024;

export const SCAN = defineVerb({
  name: 'scan',
  summary: 'list keys and values in the order of the keys',
  args: { prefix: { type: 'text', description: 'only keys with this prefix' } },
  flags: {
    from: { type: 'text', description: 'the first key, inclusive', placeholder: 'KEY' },
    to: { type: 'text', description: 'the last key, exclusive', placeholder: 'KEY' },
    limit: { type: 'count', description: 'the maximum number of keys', placeholder: 'N', min: 1 },
    reverse: { type: 'switch', description: 'in descending key order' },
    keys: { type: 'switch', description: 'keys only' },
    nativeOnly: {
      type: 'switch',
      description: 'leave out the keys that only Redis clients can read',
    },
    ...READ_FLAGS,
  },
  build: ({
    prefix = '',
    reverse = false,
    keys = false,
    nativeOnly,
    consistency,
    ...rest
  }): ScanRequest => ({
    ...rest,
    kind: 'scan',
    prefix,
    isReverse: reverse,
    isKeysOnly: keys,
    isNativeOnly: nativeOnly === true ? true : undefined,
    consistency: consistency === 'local' ? 'local' : 'linearizable',
  }),
  valuesOf: (request) => ({
    ...request,
    reverse: request.isReverse,
    keys: request.isKeysOnly,
    nativeOnly: request.isNativeOnly,
  }),
  run: async (client, request, { deadlineMs }) => {
    const { limit = Infinity } = request;
    const items: ScanItem[] = [];
    let length = 0;
    // One item beyond the maximum shows that there are more.
    const options = { ...request, deadlineMs, limit: Math.min(limit, MAX_ITEMS + 1) };
    for await (const page of scanPages(client, options)) {
      for (const item of page.items) {
        if (items.length === MAX_ITEMS || length > MAX_ITEMS_LENGTH)
          return itemsAnswer(items, request, true);
        items.push(item);
        length += item.key.length + (item.value.kind === 'u64' ? 8 : item.value.value.length);
      }
    }
    return itemsAnswer(items, request, false);
  },
});

function itemsAnswer(
  items: readonly ScanItem[],
  { isKeysOnly, limit }: ScanRequest,
  hasMore: boolean,
): Answer {
  return {
    lastKey: hasMore || items.length === limit ? items.at(-1)?.key : undefined,
    json: {
      items: items.map((item) => itemToJson(item, isKeysOnly)),
      ...(hasMore ? { hasMore } : {}),
    },
    print: (output) => {
      for (const item of items) output.line(scanLine(item, isKeysOnly));
      if (hasMore) output.note('there is more: --from KEY continues from a key');
    },
  };
}
