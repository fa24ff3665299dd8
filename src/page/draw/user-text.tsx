/**
 * Shows text that came from a client, such as a key, so that it cannot hide or reorder other text.
 */

import type { JSX } from 'preact';

/**
 * Control characters, invisible formatting such as bidirectional overrides, and line separators.
 */
const INVISIBLE = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** An escape is highlighted, which distinguishes it from the same characters typed literally. */
export function UserText({ text }: { readonly text: string }): JSX.Element {
  // `split` puts the captured separators at the odd indexes.
  const parts = text.split(INVISIBLE).map((part, index) => {
    return index % 2 === 0 ? part : <mark key={index}>{escapeOf(part)}</mark>;
  });
  return <bdi dir="ltr">{parts}</bdi>;
}

/** The same escapes as a plain string, for attributes such as `title`. */
export function escapeInvisible(text: string): string {
  return text.replaceAll(new RegExp(INVISIBLE, 'gu'), escapeOf);
}

function escapeOf(character: string): string {
  const hex = character.codePointAt(0)!.toString(16).padStart(4, '0');
  return SHORT_ESCAPES[character] ?? (hex.length > 4 ? `\\u{${hex}}` : `\\u${hex}`);
}
