/** String helpers: UTF-8 length, edit distance, number formatting, escaping and shell quoting. */

import { printable, printableLine } from './text/escape.ts';

export * from './text/escape.ts';

/**
 * The length of `text` in UTF-8 bytes, or -1 if it has a lone surrogate, which UTF-8 cannot encode.
 */
export function utf8ByteLength(text: string): number {
  // On long strings, a regular expression is several times faster than the loop below.
  if (text.length > 64 && !/[^\0-\x7f]/.test(text)) return text.length;
  let sizeBytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) sizeBytes += 1;
    else if (unit < 0xd800 || unit > 0xdfff) sizeBytes += 2;
    else {
      const next = text.charCodeAt(i + 1);
      if (unit > 0xdbff || !(next >= 0xdc00 && next <= 0xdfff)) return -1;
      // A surrogate pair is two code units and four bytes.
      sizeBytes += 2;
      i++;
    }
  }
  return sizeBytes;
}

/** Finds the candidate that a mistyped word most likely means, for "did you mean". */
export function nearest(word: string, candidates: readonly string[]): string | undefined {
  // No candidate is this long, and the cost is the product of both lengths.
  if (word.length > 64) return undefined;
  const normalize = (text: string) => text.toLowerCase().replaceAll(/[-_]/g, '');
  const typed = normalize(word);
  const near = candidates.flatMap((candidate) => {
    const known = normalize(candidate);
    let shared = 0;
    while (shared < typed.length && typed[shared] === known[shared]) shared += 1;
    const isAbbreviation = shared >= 4 && shared === typed.length && typed !== known;
    const distance = isAbbreviation ? 1 : editDistance(typed, known);
    // A short word is close to everything: "a" must not suggest "del".
    const max = Math.min(Math.max(2, word.length / 3), Math.max(candidate.length - 2, 0));
    return distance <= max ? [{ candidate, distance, shared }] : [];
  });
  return near.sort((a, b) => a.distance - b.distance || b.shared - a.shared)[0]?.candidate;
}

/**
 * The number of insertions, deletions, substitutions and swaps of adjacent letters that turn one
 * word into the other.
 */
export function editDistance(left: string, right: string): number {
  let beforePrevious: readonly number[] = [];
  let previous: readonly number[] = Array.from({ length: right.length + 1 }, (_, index) => index);
  for (let row = 1; row <= left.length; row += 1) {
    const current = [row];
    for (let column = 1; column <= right.length; column += 1) {
      const isSame = left[row - 1] === right[column - 1];
      const isSwapped = left[row - 1] === right[column - 2] && left[row - 2] === right[column - 1];
      current[column] = Math.min(
        (previous[column] ?? 0) + 1,
        (current[column - 1] ?? 0) + 1,
        (previous[column - 1] ?? 0) + (isSame ? 0 : 1),
        isSwapped ? (beforePrevious[column - 2] ?? 0) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    beforePrevious = previous;
    previous = current;
  }
  return previous[right.length] ?? 0;
}

/** Formats a duration as `40 ms`, `2.5 s` or `12 min`. */
export function formatDuration(durationMs: number): string {
  if (durationMs < 1_000) return `${Math.round(durationMs)} ms`;
  const seconds = durationMs / 1_000;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} d`;
}

/** Describes a Redis connection, as in `get feature:* (port 51234)`. On a Unix socket, it has only an id. */
export function formatConnection(connection: {
  readonly id: number;
  readonly port: number;
  readonly command: string;
  readonly keyPrefix: string;
}): string {
  const { id, port, command, keyPrefix } = connection;
  const words = [
    command,
    keyPrefix && `${keyPrefix}*`,
    port === 0 ? `(id ${id})` : `(port ${port})`,
  ];
  return words.filter((word) => word !== '').join(' ');
}

/** Formats a fraction as `5 %`, rounding away floating-point noise. */
export function formatPercent(share: number): string {
  return `${Number((share * 100).toPrecision(6))} %`;
}

/** Formats a size as `100 KiB`. */
export function formatBytes(sizeBytes: number): string {
  for (const [unit, power] of Object.entries({ GiB: 30, MiB: 20, KiB: 10 })) {
    const amount = sizeBytes / 2 ** power;
    if (amount >= 1) return `${Number(amount.toFixed(2))} ${unit}`;
  }
  return `${sizeBytes} B`;
}

/** Formats a rate as `100 KiB/s`. */
export function formatByteRate(bytesPerSecond: number): string {
  return `${formatBytes(bytesPerSecond)}/s`;
}

/**
 * Parses the JSON of another process, whose strings may in turn come from a client. Every string is
 * made safe to print, so that no view has to remember which ones those are.
 */
export function parseReport(json: string): unknown {
  // JSON writes the other control characters as escapes.
  const isPlain = !json.includes('\\') && printable(json) === json;
  if (isPlain) return JSON.parse(json);
  return JSON.parse(json, (_key, value: unknown) =>
    typeof value === 'string' ? printableLine(value) : value,
  );
}
