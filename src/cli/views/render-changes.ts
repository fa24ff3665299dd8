/** The events of a watch, as lines and as JSON. */

import type { WatchEvent } from '../../core/client/coordination/watch-stream.ts';
import type { JsonObject } from '../terminal/output.ts';
import { scanKey, valueToJson, valueToLine } from '../terminal/render-value.ts';

export function changeToLine(event: WatchEvent): string {
  switch (event.type) {
    case 'put':
      return `${event.version} put ${keyToWord(event.key)} ${valueToLine(event.value)}`;
    case 'delete':
      return `${event.version} ${event.isExpired ? 'expire' : 'delete'} ${keyToWord(event.key)}`;
    case 'reset':
      return 'reset';
    case 'synced':
      return `synced ${event.next}`;
  }
}

export function changeToJson(event: WatchEvent): JsonObject {
  return event.type === 'put' ? { ...event, value: valueToJson(event.value) } : event;
}

/** Quotes a key as JSON if it could be mistaken for several words or for another key. */
export function keyToWord(key: string): string {
  const isPlain = scanKey(key) === key && /^[^\s"]+$/.test(key);
  return isPlain ? key : valueToLine({ kind: 'text', value: key });
}
