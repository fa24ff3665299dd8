import { omnikv } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { looksLikeTtl } from '../base/units.ts';
import { LineError } from '../syntax/line-error.ts';
import type { Word } from '../syntax/line-syntax.ts';
import { KEY, keyCommand } from '../syntax/verb.ts';
import {
  conditionOf,
  EXISTING_KEY_FLAGS,
  TTL,
  valuesOfCondition,
  writeVerb,
} from './write-verb.ts';

export const EXPIRE = writeVerb({
  kind: 'touch',
  name: 'expire',
  summary: 'set the TTL of a key, or remove it with never',
  args: {
    key: KEY,
    duration: { type: 'ttl', description: 'such as 30s or 7d, or never', notIn: ['json'] },
  },
  flags: {
    ttl: { ...TTL, description: 'the duration, if the key itself looks like one' },
    ...EXISTING_KEY_FLAGS,
  },
  arrange: keyFirst,
  build: (values) => {
    const { key, duration, ttl = duration } = values;
    if (ttl === undefined || (values.ttl !== undefined && duration !== undefined)) {
      throw new OmnikvError('OMNIKV_USAGE', 'expire needs one key and one duration', {
        suggestions: [
          omnikv`expire KEY 30s`,
          omnikv`expire KEY never`,
          'in JSON: "ttlMs":30000 or "ttlMs":null',
        ],
      });
    }
    const ttlMs = ttl === 'never' ? undefined : ttl;
    return { kind: 'touch', key, ttlMs, condition: conditionOf(values) };
  },
  valuesOf: ({ key, ttlMs = 'never' as const, condition }) => ({
    key,
    [looksLikeTtl(key) ? 'ttl' : 'duration']: ttlMs,
    ...valuesOfCondition(condition),
  }),
  success: 'touched',
  answer: ({ key, ttlMs }, { exists }) => {
    if (exists) return { json: { ttlMs: ttlMs ?? null } };
    const message = `${JSON.stringify(key)} has no value; it may have expired already`;
    throw new OmnikvError('OMNIKV_KEY_NOT_FOUND', message, {
      suggestions: [keyCommand('put', [key, '5'], ['--ttl', '30s']), omnikv`scan`],
    });
  },
});

/** Accepts both `KEY 30s` and `30s KEY`. */
function keyFirst(words: readonly Word[]): readonly Word[] {
  const [first, second] = words;
  if (first === undefined || second === undefined || first.text === second.text) return words;
  if (!looksLikeTtl(first.text)) {
    // In `expire 30 KEY`, the error should be about the missing unit.
    const lacksUnit = /^\d+$/.test(first.text) && !/^(?:\d|never$)/.test(second.text);
    return lacksUnit ? [second, first] : words;
  }
  if (!looksLikeTtl(second.text)) return [second, first];
  throw new LineError(first.at, `both ${first.text} and ${second.text} could be the duration`, [
    keyCommand('expire', [first.text], ['--ttl', second.text]),
    keyCommand('expire', [second.text], ['--ttl', first.text]),
  ]);
}
