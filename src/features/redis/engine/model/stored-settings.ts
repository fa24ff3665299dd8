/** The settings of CONFIG that the cluster stores, so that they apply at every gateway and last. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { EVICTION_POLICIES, isEvictionPolicy } from '../../../../core/store/kv/model/eviction.ts';
import { parseI64 } from '../../../../core/store/kv/model/signed.ts';
import { parsePolicies, POLICIES_SETTING } from '../../../../core/store/kv/redis/eviction.ts';
import { activeEventFlags, parseEventFlags } from './notifications.ts';

interface Declaration<Value> {
  /** The name in CONFIG. */
  readonly name: string;
  /** The key in the hidden database, if it is not the name. */
  readonly key?: string;
  /** The text that applies while nothing is stored. */
  readonly preset: ByteString;
  /**
   * Who may change the setting. A `writer` needs the rights to all keys, and such a setting is read and
   * written by its name. The others have hidden commands or operations of their own.
   */
  readonly right: 'user' | 'writer' | 'admin';
  /** Returns the reason if CONFIG SET must reject the text. */
  readonly check: (text: ByteString) => string | undefined;
  readonly parse: (stored: ByteString) => Value;
}

export interface StoredSetting<Value = unknown> extends Required<Declaration<Value>> {
  /** Parses the stored text, or the preset if there is none. */
  readonly valueFrom: (stored?: ByteString) => Value;
}

function setting<Value>(declaration: Declaration<Value>): StoredSetting<Value> {
  const { name, key = name, preset, parse } = declaration;
  return { ...declaration, key, valueFrom: (stored = preset) => parse(stored) };
}

export const STORED_SETTINGS = {
  slowerThanMs: setting({
    name: 'slowlog-log-slower-than',
    preset: '10000',
    right: 'writer',
    check: (text) => checkInteger(text, -1),
    // A negative threshold turns the log off.
    parse: (micros) => (Number(micros) < 0 ? Infinity : Number(micros) / 1_000),
  }),
  maxSlowCount: setting({
    name: 'slowlog-max-len',
    preset: '128',
    right: 'writer',
    check: (text) => checkInteger(text, 0),
    parse: Number,
  }),
  eventFlags: setting({
    name: 'notify-keyspace-events',
    preset: '',
    right: 'user',
    check: checkEventFlags,
    parse: activeEventFlags,
  }),
  policies: setting({
    name: 'maxmemory-policy',
    key: POLICIES_SETTING,
    preset: '',
    right: 'admin',
    check: checkPolicy,
    parse: parsePolicies,
  }),
};

export function findStoredSetting(name: ByteString): StoredSetting | undefined {
  return Object.values(STORED_SETTINGS).find((each) => each.name === name);
}

/** Reads a setting through a command's context, or through an overlay. */
export function currentValue<Value>(
  { key, valueFrom }: StoredSetting<Value>,
  state: { setting(key: string): ByteString | undefined },
): Value {
  return valueFrom(state.setting(key));
}

function checkInteger(text: ByteString, min: number): string | undefined {
  const number = parseI64(text);
  if (number === undefined) return "argument couldn't be parsed into an integer";
  if (number >= min) return undefined;
  return `argument must be between ${min} and ${2n ** 63n - 1n} inclusive`;
}

function checkEventFlags(text: ByteString): string | undefined {
  if (parseEventFlags(text.replaceAll('m', '')) === undefined) {
    return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  }
  if (!text.includes('m')) return undefined;
  return "omnikv has no key-miss events, because a read is not logged; omit the class 'm'";
}

function checkPolicy(text: ByteString): string | undefined {
  if (isEvictionPolicy(text.toLowerCase())) return undefined;
  return `argument(s) must be one of the following: ${EVICTION_POLICIES.join(', ')}`;
}
