/**
 * Decodes a JSON string that spans several chunks of the input. The tokenizer keeps an object for
 * every escape, so it would need minutes and gigabytes for the largest Redis values.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

export class SpanningString {
  /** The decoded text so far. */
  value = '';
  /** The beginning of an escape that the previous chunk has cut off. */
  #escape = '';

  /**
   * Returns the text after the closing quote, or undefined if the string continues. Throws
   * `SyntaxError`.
   */
  write(chunk: string): string | undefined {
    const text = this.#escape + chunk;
    const special = text.search(/["\\]/);
    const end = special === -1 ? text.length : endOfContent(text, special);
    this.value += JSON.parse(`"${text.slice(0, end)}"`) as string;
    if (text.charCodeAt(end) === QUOTE) return text.slice(end + 1);
    this.#escape = text.slice(end);
    return undefined;
  }
}

/** Returns the position of a quote that nothing closes, or -1. `text` begins outside a string. */
export function findOpenQuote(text: string): number {
  for (let at = text.indexOf('"'); at !== -1;) {
    const end = endOfContent(text, at + 1);
    if (text.charCodeAt(end) !== QUOTE) return at;
    at = text.indexOf('"', end + 1);
  }
  return -1;
}

/** Returns the position of the closing quote, of an incomplete escape, or of the end of the text. */
function endOfContent(text: string, from: number): number {
  let at = from;
  while (at < text.length) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) break;
    const length = code === BACKSLASH ? (text[at + 1] === 'u' ? 6 : 2) : 1;
    if (at + length > text.length) break;
    at += length;
  }
  return at;
}
