/**
 * Shows text that came from a client, such as a key, so that it cannot hide or reorder other text.
 */

import type { JSX } from 'preact';

/** The signs of the Indic scripts that remove a consonant's vowel. */
const VIRAMA = String.raw`[\u094d\u09cd\u0a4d\u0acd\u0b4d\u0bcd\u0c4d\u0ccd\u0d4d\u0dca]`;
const ARABIC = String.raw`[\p{L}&&\p{scx=Arabic}]`;
/**
 * A joiner is part of the spelling in a standard emoji, inside a word of the Arabic script (such as
 * Persian), and beside a virama. Anywhere else, it only makes two different texts look alike.
 */
const SPELLING = [
  String.raw`(?=\p{Extended_Pictographic})\p{RGI_Emoji}`,
  String.raw`[\u200c\u200d](?:(?<=${ARABIC}\p{M}*.)(?=${ARABIC})|(?<=${VIRAMA}.)|(?=${VIRAMA}))`,
].join('|');
/** Captures control characters, invisible formatting such as bidirectional overrides, and line separators. */
const INVISIBLE = new RegExp(String.raw`${SPELLING}|([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])`, 'gv');
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** An escape is highlighted, which distinguishes it from the same characters typed literally. */
export function UserText({ text }: { readonly text: string }): JSX.Element {
  const parts = partsOf(text).map((part, index) => {
    return index % 2 === 0 ? part : <mark key={index}>{part}</mark>;
  });
  return <bdi dir="ltr">{parts}</bdi>;
}

/** The same escapes as a plain string, for attributes such as `title`. */
export function escapeInvisible(text: string): string {
  return partsOf(text).join('');
}

/** Returns the visible runs of the text, with an escape at each odd index. */
function partsOf(text: string): string[] {
  const parts: string[] = [];
  let from = 0;
  for (const { 1: invisible, index } of text.matchAll(INVISIBLE)) {
    if (invisible === undefined) continue;
    parts.push(text.slice(from, index), escapeOf(invisible));
    from = index + invisible.length;
  }
  return [...parts, text.slice(from)];
}

function escapeOf(character: string): string {
  const hex = character.codePointAt(0)!.toString(16).padStart(4, '0');
  return SHORT_ESCAPES[character] ?? (hex.length > 4 ? `\\u{${hex}}` : `\\u${hex}`);
}
