import { advice, omnikv } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { MAX_KEYS_PER_READ } from '../../core/base/limits.ts';
import { scanKey, valueToLine, versionedToJson } from '../terminal/render-value.ts';
import { defineVerb, READ_FLAGS, type GetManyRequest } from '../syntax/verb.ts';

export const MGET = defineVerb({
  name: 'mget',
  summary: 'print several keys and their values, all read at the same moment',
  args: { keys: { type: 'keys', description: 'the keys', isRequired: true } },
  flags: READ_FLAGS,
  build: ({ keys, consistency, node }): GetManyRequest => {
    if (keys.length < 1 || keys.length > MAX_KEYS_PER_READ) {
      const message = `mget reads 1 to ${MAX_KEYS_PER_READ} keys, not ${keys.length}`;
      throw new OmnikvError('OMNIKV_USAGE', message, {
        suggestions: [advice`to print one consistent state of any size: ${omnikv`export`}`],
      });
    }
    return {
      kind: 'getMany',
      keys,
      consistency: consistency === 'local' ? 'local' : 'linearizable',
      node,
    };
  },
  valuesOf: ({ keys, consistency, node }) => ({ keys, consistency, node }),
  run: async (client, { keys, consistency, node }, { deadlineMs }) => {
    const query = { kind: 'getMany', keys, consistency, omitsValues: false } as const;
    const { found } = await client.send(query, { node, deadlineMs });
    const items = keys.map((key, at) => {
      const item = found[at];
      return {
        key,
        value: item === undefined ? null : versionedToJson(item),
        ttlMs: item?.ttlMs ?? null,
      };
    });
    return {
      json: { items },
      print: (output) => {
        for (const [at, key] of keys.entries()) {
          const value = found[at]?.value;
          output.line(`${scanKey(key)}\t${value === undefined ? 'null' : valueToLine(value)}`);
        }
      },
      found: found.filter((item) => item !== undefined),
    };
  },
});
