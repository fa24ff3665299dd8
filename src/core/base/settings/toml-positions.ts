/**
 * Finds the line of each key in a TOML text, and the source text of its value.
 *
 * The TOML parser reports neither, and silently wraps integers beyond 2^63. This scanner sees only
 * text that the parser has accepted, so it does not validate; on other input it stops early and
 * finds fewer keys. It never throws, and recurses at most `MAX_DECODE_DEPTH` levels.
 */

import { MAX_DECODE_DEPTH } from '../limits.ts';

export interface TomlPosition {
  /** The line number, starting at 1. */
  readonly line: number;
  /** The source text of the value; empty for a table header. */
  readonly raw: string;
}

type Path = readonly (string | number)[];

/**
 * Any TOML string. A triple-quoted string may span lines, and ends at the last three quotes of a
 * run of quotes.
 */
const STRING =
  /"""(?:[^"\\]|\\[^]|"(?!""(?!")))*"""|'''(?:[^']|'(?!''(?!')))*'''|"(?:[^"\\]|\\[^])*"|'[^']*'/y;
const SPACES = /[ \t]*/y;
/** What separates two keys or two items: whitespace, comments and commas. */
const GAP = /(?:[\s,]+|#.*)*/y;

export function tomlPath(keys: Path): string {
  return keys.join('.');
}

/**
 * Returns positions by path, such as `server_config.pid` or `peers.0`. A repeated key keeps its
 * first position.
 */
export function scanTomlPositions(text: string): ReadonlyMap<string, TomlPosition> {
  const scanner = new Scanner(text);
  scanner.scan();
  return scanner.positions;
}

class Scanner {
  readonly positions = new Map<string, TomlPosition>();
  readonly #text: string;
  #at = 0;
  #line = 1;

  constructor(text: string) {
    this.#text = text;
  }

  scan(): void {
    let table: Path = [];
    for (this.#take(GAP); this.#at < this.#text.length; this.#take(GAP)) {
      const line = this.#line;
      if (this.#take(/\[+/y) === '') this.#readPair(table, 0);
      else {
        table = this.#readKeys();
        this.#record(table, { line, raw: '' });
        if (this.#take(/\]+/y) === '') this.#end();
      }
    }
  }

  #readPair(table: Path, depth: number): void {
    const path = [...table, ...this.#readKeys()];
    if (this.#take(/=[ \t]*/y) === '') this.#end();
    else this.#readValue(path, depth);
  }

  #readKeys(): string[] {
    const keys: string[] = [];
    do {
      this.#take(SPACES);
      keys.push(unquote(this.#take(STRING) || this.#take(/[\w-]*/y)));
      this.#take(SPACES);
    } while (this.#take(/\./y) !== '');
    return keys;
  }

  #readValue(path: Path, depth: number): void {
    const [line, start] = [this.#line, this.#at];
    const bracket = this.#take(/[[{]/y);
    if (bracket !== '') this.#readItems(path, { bracket, depth: depth + 1 });
    else if (this.#take(STRING) === '' && this.#take(/[^,\]}#\r\n]+/y) === '') this.#end();
    this.#record(path, { line, raw: this.#text.slice(start, this.#at).trim() });
  }

  #readItems(path: Path, list: { readonly bracket: string; readonly depth: number }): void {
    if (list.depth > MAX_DECODE_DEPTH) this.#end();
    this.#take(GAP);
    for (let index = 0; this.#take(/[\]}]/y) === '' && this.#at < this.#text.length; index += 1) {
      if (list.bracket === '{') this.#readPair(path, list.depth);
      else this.#readValue([...path, index], list.depth);
      this.#take(GAP);
    }
  }

  #record(path: Path, position: TomlPosition): void {
    const name = tomlPath(path);
    this.positions.getOrInsert(name, position);
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const taken = pattern.exec(this.#text)?.[0] ?? '';
    this.#at += taken.length;
    this.#line += taken.split('\n').length - 1;
    return taken;
  }

  /** Skips the rest of the text, after input that the parser would not accept. */
  #end(): void {
    this.#at = this.#text.length;
  }
}

function unquote(key: string): string {
  if (!/^["']/.test(key)) return key;
  try {
    return String(JSON.parse(key));
  } catch {
    return key.slice(1, -1);
  }
}
