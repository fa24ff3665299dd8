import { omnikv } from '../../core/base/advice/index.ts';
import type { Client, VersionedValue } from '../../core/client/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { formatDuration } from '../../core/base/text.ts';
import { checkKey } from '../../core/store/kv/model/validate.ts';
import type { ValueWithTtl } from '../../core/store/wire/client-messages.ts';
import { renderTable } from '../terminal/output.ts';
import { valueToLine, versionedToJson } from '../terminal/render-value.ts';
import {
  defineVerb,
  KEY,
  keyCommand,
  READ_FLAGS,
  valueAnswer,
  type Answer,
  type GetRequest,
} from '../syntax/verb.ts';

export const GET = defineVerb({
  name: 'get',
  summary: 'print the value of a key',
  args: { key: KEY },
  flags: {
    default: { type: 'text', description: 'print this if the key has no value', placeholder: 'X' },
    meta: { type: 'switch', description: 'also print the kind, the version and the remaining TTL' },
    ...READ_FLAGS,
  },
  build: ({ key, default: fallback, meta, consistency, node }): GetRequest => ({
    kind: 'get',
    key,
    fallback,
    showsMeta: meta === true ? true : undefined,
    consistency: consistency === 'local' ? 'local' : 'linearizable',
    node,
  }),
  valuesOf: ({ key, fallback, showsMeta, consistency, node }) => ({
    key,
    default: fallback,
    meta: showsMeta,
    consistency,
    node,
  }),
  run: async (client, request, { deadlineMs }) => {
    const { key, fallback, showsMeta } = request;
    const found = await (showsMeta ? readWithTtl : read)(client, request, deadlineMs).catch(
      (error: unknown) => {
        throw withTypeAdvice(error, request);
      },
    );
    if (found !== undefined) return showsMeta ? metaAnswer(found) : valueAnswer(found);
    if (fallback !== undefined)
      return { json: { value: null, default: fallback }, print: (output) => output.line(fallback) };
    throw new OmnikvError('OMNIKV_KEY_NOT_FOUND', `${JSON.stringify(key)} has no value`, {
      suggestions: [
        keyCommand('put', [key, '5']),
        omnikv`scan`,
        keyCommand('get', [key], ['--default', '0']),
      ],
    });
  },
});

/** A node rejects a valid name only if the key has another type, which --db can read. */
function withTypeAdvice(error: unknown, { key, showsMeta }: GetRequest): unknown {
  if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_INVALID_KEY') return error;
  const suggestion =
    checkKey(key) === undefined
      ? keyCommand('get', [key], ['--db', '0', ...(showsMeta ? ['--meta'] : [])])
      : 'Use a key of 1 to 1024 bytes.';
  return new OmnikvError(error.code, error.message, { suggestions: [suggestion], cause: error });
}

type Found = VersionedValue & Partial<Pick<ValueWithTtl, 'ttlMs'>>;

async function read(
  client: Client,
  { key, consistency, node }: GetRequest,
  deadlineMs: number,
): Promise<Found | undefined> {
  return (await client.send({ kind: 'get', key, consistency }, { node, deadlineMs })).found;
}

async function readWithTtl(
  client: Client,
  request: GetRequest,
  deadlineMs: number,
): Promise<Found | undefined> {
  const { key, consistency, node } = request;
  const query = { kind: 'getMany', keys: [key], consistency, omitsValues: false } as const;
  return (await client.send(query, { node, deadlineMs })).found[0];
}

/** `moreRows` are printed below the rest. */
export function metaAnswer(found: Found, ...moreRows: readonly (readonly string[])[]): Answer {
  const { value, version, ttlMs } = found;
  const rows = [
    ['value', valueToLine(value)],
    ['kind', value.kind === 'u64' ? 'number' : value.kind],
    ['version', String(version)],
    ...(ttlMs === undefined ? [] : [['ttl', formatDuration(ttlMs)]]),
    ...moreRows,
  ];
  return {
    json: { value: versionedToJson(found), ttlMs: ttlMs ?? null },
    print: (output) => renderTable(rows).forEach((row) => output.line(row)),
    found: [found],
  };
}
