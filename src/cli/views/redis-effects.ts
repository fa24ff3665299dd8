/** Renders the effects of Redis commands in a log entry, for `omnikv entries`. */

import { textOfBytes, type ByteString } from '../../core/base/codec/byte-string.ts';
import { DecodeFailure } from '../../core/base/codec/decode-failure.ts';
import { readEffects } from '../../core/store/kv/redis/effect-codec.ts';
import { isFlushNote } from '../../core/store/kv/redis/flush-note.ts';
import type { Effect } from '../../core/store/kv/redis/model/effect.ts';

const MAX_DESCRIBED = 8;
const MAX_NAME_LENGTH = 64;

export function describeEffects(bytes: Uint8Array): string {
  const decoded = decode(bytes);
  if (decoded === undefined) return `redis: ${bytes.length} bytes that are not effects`;
  const effects = withoutFlushedDrops(decoded);
  if (effects.length === 0) return 'redis: no change';
  const shown = effects.slice(0, MAX_DESCRIBED).map(describe).join(', ');
  const moreCount = effects.length - MAX_DESCRIBED;
  return `redis: ${shown}${moreCount > 0 ? ` and ${moreCount} more` : ''}`;
}

/** Bytes that are UTF-8 become a string, and others `{ base64 }`. */
export function effectsToJson(bytes: Uint8Array): unknown {
  return toJson(decode(bytes));
}

function decode(bytes: Uint8Array): readonly Effect[] | undefined {
  try {
    return [...readEffects(bytes)];
  } catch (error) {
    if (error instanceof DecodeFailure) return undefined;
    throw error;
  }
}

/** A small flush is logged as a drop of each string, a clear and a note. The clear implies the drops. */
function withoutFlushedDrops(effects: readonly Effect[]): readonly Effect[] {
  const kept: Effect[] = [];
  for (const effect of effects) {
    if (effect.kind === 'clear')
      kept.length = kept.findLastIndex((each) => each.kind !== 'drop' || each.db !== effect.db) + 1;
    if (!isFlushNote(effect)) kept.push(effect);
  }
  return kept;
}

function describe(effect: Effect): string {
  if (effect.kind === 'publish') return `publish ${quote(effect.channel)}`;
  if (effect.kind === 'clear') return `flush database ${effect.db}`;
  if (effect.kind === 'swap') return `swap databases ${effect.db} and ${effect.otherDb}`;
  if (effect.kind === 'exchange') {
    const only = effect.prefix === '' ? '' : ` under ${quote(effect.prefix)}`;
    return `replace the keys${only} in database ${effect.db}`;
  }
  const isEvicted = effect.kind === 'drop' && effect.isEvicted === true;
  const name = effect.kind === 'edit' ? effect.edit.kind : isEvicted ? 'evict' : effect.kind;
  const verb = effect.kind === 'notify' ? `notify ${quote(effect.event)} of` : name;
  return `${verb} ${quote(effect.key)}${effect.db === 0 ? '' : ` in database ${effect.db}`}`;
}

/** Escapes everything but printable ASCII, so that a key cannot control the terminal. */
function quote(name: ByteString): string {
  const escaped = name
    .slice(0, MAX_NAME_LENGTH)
    .replace(/[^ -~]|["\\]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${escaped}${name.length > MAX_NAME_LENGTH ? '…' : ''}"`;
}

function toJson(field: unknown): unknown {
  if (typeof field === 'string') {
    return textOfBytes(field) ?? { base64: Buffer.from(field, 'latin1').toString('base64') };
  }
  if (typeof field === 'bigint' || field === Infinity || field === -Infinity) return String(field);
  if (Array.isArray(field)) return field.map(toJson);
  if (typeof field !== 'object' || field === null) return field ?? null;
  return Object.fromEntries(Object.entries(field).map(([name, each]) => [name, toJson(each)]));
}
