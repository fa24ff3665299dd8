/**
 * Lets a message survive `JSON.stringify` and `JSON.parse` (Z22).
 *
 * A body with entries gets a hidden `toJSON`. If JSON would alter an entry, that method returns the whole
 * body as one string, which a program's own replacer and reviver leave alone.
 */

import { reasonOf } from '../../base/errors.js';
import { isObject } from '../../base/json.js';
import { isCopyable } from '../../io/storage/format/copy-value.js';
import { decodeData, encodeData } from '../../logic/machine/data-codec.js';
import type { MessageBody } from '../../logic/omnipaxos/model/messages.js';
import { mistake } from './argument-checks.js';

export const ENCODED = 'encoded';

const TO_JSON: PropertyDescriptor = {
  value(this: MessageBody<unknown>): object {
    const entries =
      this.kind === 'promise' ? this.suffix.entries : 'entries' in this && this.entries;
    // Only the program's own replacer or toJSON can carry an instance of its classes.
    if (survivesJson(entries, 0) || !isCopyable(entries)) return this;
    return { kind: ENCODED, text: encodeData({ ...this }, 'sent') };
  },
  writable: true,
  configurable: true,
};

export function hasEntries<T>(body: MessageBody<T>): boolean {
  return body.kind === 'acceptDecide' || body.kind === 'promise' || 'entries' in body;
}

export function addJsonForm<T>(body: MessageBody<T>): void {
  Object.defineProperty(body, 'toJSON', TO_JSON);
}

/** Decodes a message whose body has the kind `ENCODED`. The result may still be malformed. */
export function fromJsonForm<Message extends { readonly body: object }>(message: Message): Message {
  const { text } = message.body as { readonly text: string };
  try {
    return { ...message, body: decodeData(text) };
  } catch (error) {
    throw mistake(`malformed message: body.text: ${reasonOf(error)}`);
  }
}

/** This ends the walk through a cyclic entry, which JSON cannot hold. */
const MAX_DEPTH = 64;

function survivesJson(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  if (!isObject(value))
    return typeof value === 'string' || typeof value === 'boolean' || value === null;
  if (depth === MAX_DEPTH) return false;
  const isList = Array.isArray(value);
  if (!isList && Object.prototype.toString.call(value) !== '[object Object]') return false;
  for (const field of isList ? value : Object.values(value))
    if (!survivesJson(field, depth + 1)) return false;
  return true;
}
