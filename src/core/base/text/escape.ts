/** Makes text safe for a terminal, and words safe for a shell. */

/**
 * Escapes control characters other than tab and newline, so that a key or file name is safe to
 * print to a terminal.
 */
export function printable(text: string): string {
  return text.replaceAll(
    /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]/g,
    (character) => {
      const code = character.codePointAt(0) ?? 0;
      return code < 0x80
        ? `\\x${code.toString(16).padStart(2, '0')}`
        : `\\u${code.toString(16).padStart(4, '0')}`;
    },
  );
}

/** Like `printable`, for text that must not begin a new line or column either. */
export function printableLine(text: string): string {
  return printable(text).replaceAll('\n', '\\x0a').replaceAll('\t', '\\x09');
}

/** Replaces control and bidirectional characters, except tab and newline, with JSON escapes. */
export function escapeControls(text: string): string {
  return text.replaceAll(
    /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028\u2029\u202a-\u202e\u2066-\u2069\ufeff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Quotes a word so that a suggested command works when it is pasted into a shell. */
export function shellQuote(word: string): string {
  // zsh expands =ls to the path of ls.
  if (/^(?!=)[A-Za-z0-9_@%+=:,./-]+$/.test(word)) return word;
  // Control characters need `$'…'` quoting, which bash, zsh and POSIX 2024 support.
  if (printable(word) !== word) return `$'${printable(word.replaceAll(/[\\']/g, '\\$&'))}'`;
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

export function commandLine(words: readonly string[]): string {
  return words.map((word) => shellQuote(word)).join(' ');
}
