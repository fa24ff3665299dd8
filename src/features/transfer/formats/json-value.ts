/**
 * Turns JSON values into stored values. No number passes through floating point.
 */

import { isUtf8 } from 'node:buffer';

import type { Value } from '../../../core/store/kv/model/value.ts';
import type { JsonMember, JsonNode } from './json-parser.ts';
import { isKind, valueOfKind, valueOfText } from './record.ts';

const MAX_U64_DIGITS = 20;

/** Field names are matched in any letter case. */
export function fieldOf(members: readonly JsonMember[], name: string): JsonNode | undefined {
  const lowerName = name.toLowerCase();
  for (let at = members.length - 1; at >= 0; at--)
    if (members[at]!.lowerName === lowerName) return members[at]!.node;
  return undefined;
}

/**
 * A string becomes text, a whole number from 0 to 2^64 - 1 becomes a u64, and an object
 * {"kind":…,"value":…} becomes a value of the kind that it names. Everything else is stored as its
 * JSON text.
 */
export function valueOfJson(node: JsonNode): Value {
  if (node.kind === 'string') return { kind: 'text', value: node.value };
  if (node.kind === 'number') return valueOfNumber(node.text);
  const typed = node.kind === 'object' ? typedValue(node.members) : undefined;
  return typed ?? { kind: 'text', value: node.text };
}

function plainOfJson(node: JsonNode): unknown {
  if (node.kind === 'string') return node.value;
  if (node.kind === 'array') return node.members.map((member) => plainOfJson(member.node));
  return node.kind === 'object' ? plainOfMembers(node.members) : JSON.parse(node.text);
}

/** Returns what `JSON.parse` would, so a caller must reject numbers that may have been rounded. */
export function plainOfMembers(members: readonly JsonMember[]): object {
  return Object.fromEntries(members.map(({ name, node }) => [name, plainOfJson(node)]));
}

/**
 * etcd and Consul store bytes, which are usually text. UTF-8 without a zero byte becomes text or a
 * u64, and anything else stays bytes.
 */
export function valueOfBytes(bytes: Buffer): Value {
  const isText = isUtf8(bytes) && !bytes.includes(0);
  return isText ? valueOfText(bytes.toString()) : { kind: 'bytes', value: bytes };
}

function typedValue(members: readonly JsonMember[]): Value | undefined {
  if (members.some(({ name }) => !['kind', 'value', 'version'].includes(name))) return undefined;
  const kind = fieldOf(members, 'kind');
  const content = fieldOf(members, 'value');
  if (kind?.kind !== 'string' || !isKind(kind.value) || content === undefined) return undefined;
  if (content.kind === 'string') return valueOfKind(kind.value, content.value, content.line);
  if (content.kind !== 'number' || kind.value !== 'u64') return undefined;
  const number = valueOfNumber(content.text);
  return number.kind === 'u64' ? number : valueOfKind('u64', content.text, content.line);
}

function valueOfNumber(text: string): Value {
  const asText: Value = { kind: 'text', value: text };
  const [, whole, fraction = '', exponent = '0'] =
    /^(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? [];
  if (whole === undefined) return asText;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return { kind: 'u64', value: 0n };
  const wholeLength = digits.length + Number(exponent) - fraction.length;
  if (wholeLength < 1 || wholeLength > MAX_U64_DIGITS) return asText;
  if (/[1-9]/.test(digits.slice(wholeLength))) return asText;
  const value = valueOfText(digits.slice(0, wholeLength).padEnd(wholeLength, '0'));
  return value.kind === 'u64' ? value : asText;
}
