/** Converts between the content of a piece and the edits that build a collection. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { Lifetime } from '../../../core/store/kv/model/expiry.ts';
import type { Edit } from '../../../core/store/kv/redis/model/effect.ts';
import { itemsOfEntry, packEntry } from '../../../core/store/kv/redis/stream/entry.ts';
import { formatId, idOf, type StreamId } from '../../../core/store/kv/redis/stream/id.ts';
import { typeOfEdit } from '../../../core/store/kv/redis/model/values.ts';
import type { Content, Field, StreamItem, Times } from './key-piece.ts';

export type TimesOf = (lifetime: Lifetime) => Times;

const givenTime: TimesOf = ({ unixMs }) => ({ ttlMs: undefined, expiresAtMs: unixMs });

/** Takes a string, or at least one edit. `timesOf` converts the expiry of a field. */
export function contentOf(content: string | readonly Edit[], timesOf = givenTime): Content {
  if (typeof content === 'string') return { type: 'string', value: content };
  const value = content.map((edit) => elementOf(edit, timesOf));
  return { type: typeOfEdit(content[0]!), value } as Content;
}

/** The edits that build a collection only add something, and those of a list append. */
function elementOf(edit: Edit, timesOf: TimesOf): string | Field | StreamItem {
  switch (edit.kind) {
    case 'hashPut':
      return [edit.field, edit.value];
    case 'hashPutExpiring':
      return [edit.field, edit.value, timesOf(edit)];
    case 'listInsert':
      return edit.value;
    case 'setAdd':
      return edit.member;
    case 'zsetPut':
      return [edit.member, textOfScore(edit.score)];
    case 'groupPut': {
      const { group, readCount } = edit;
      return { kind: 'group', group, lastId: formatId(edit.lastId), entriesRead: readCount };
    }
    case 'consumerPut':
    case 'consumerSeen':
      return { kind: 'consumer', group: edit.group, consumer: edit.consumer };
    case 'pendingPut': {
      const { group, consumer, deliveredMs, deliveryCount } = edit;
      return {
        kind: 'pending',
        group,
        consumer,
        id: formatId(edit.id),
        deliveredMs,
        deliveryCount,
      };
    }
    case 'streamAdd':
      return { kind: 'entry', id: formatId(edit.entry), fields: itemsOfEntry(edit.entry) };
    case 'streamCounters':
      return {
        kind: 'counters',
        lastId: formatId(edit.lastId),
        entriesAdded: edit.addedCount,
        maxDeletedId: formatId(edit.maxDeletedId),
      };
    default:
      throw new Error(`an edit of the kind ${edit.kind} does not build a collection`);
  }
}

/** The shortest digits that give the same double. */
function textOfScore(score: number): string {
  return Object.is(score, -0) ? '-0' : String(score).replace('Infinity', 'inf');
}

/**
 * The inverse of `contentOf`. A piece has no positions, so those of a list count from its first
 * element. Nor has it the idle times of consumers, which therefore start at `nowMs`.
 */
export function editsOf(content: Content, nowMs: number): readonly (ByteString | Edit)[] {
  switch (content.type) {
    case 'string':
      return [content.value];
    case 'list':
      return content.value.map((value, at) => ({ kind: 'listInsert', at, value }));
    case 'set':
      return content.value.map((member) => ({ kind: 'setAdd', member }));
    case 'hash':
      return content.value.map(([field, value, times]) => {
        if (times === undefined) return { kind: 'hashPut', field, value };
        const unixMs = times.expiresAtMs ?? nowMs + times.ttlMs!;
        return { kind: 'hashPutExpiring', field, value, expiry: nowMs - unixMs, unixMs };
      });
    case 'zset':
      return content.value.map(([member, score]) => {
        return { kind: 'zsetPut', member, score: Number(score.replace('inf', 'Infinity')) };
      });
    case 'stream':
      return content.value.map((item) => editOfItem(item, nowMs));
  }
}

function editOfItem(item: StreamItem, nowMs: number): Edit {
  switch (item.kind) {
    case 'group': {
      const { group, entriesRead } = item;
      return { kind: 'groupPut', group, lastId: parseId(item.lastId), readCount: entriesRead };
    }
    case 'consumer':
      return { ...item, kind: 'consumerPut', seenMs: nowMs };
    case 'pending':
      return { ...item, kind: 'pendingPut', id: parseId(item.id) };
    case 'entry':
      return { kind: 'streamAdd', entry: packEntry(parseId(item.id), item.fields) };
    case 'counters':
      return {
        kind: 'streamCounters',
        lastId: parseId(item.lastId),
        addedCount: item.entriesAdded,
        maxDeletedId: parseId(item.maxDeletedId),
      };
  }
}

function parseId(text: string): StreamId {
  const [ms, sequence] = text.split('-');
  return idOf(BigInt(ms!), BigInt(sequence!));
}
