/**
 * A parsed TOML file that knows the line of every key.
 *
 * Numbers are re-read from their source text, because the parser returns 1 for `1.0` and wraps
 * integers beyond 2^63. Here a float becomes NaN and a large integer becomes a bigint, so the
 * rule of a setting rejects both.
 */

import toml from '@iarna/toml';

import type { Advice } from '../advice/index.ts';
import { OmnikvError } from '../errors.ts';
import { textOfFile } from '../text/decode.ts';
import type { FileSystem } from '../platform/ports/index.ts';
import { systemError } from '../system-error.ts';
import { configError } from './config-problem.ts';
import { scanTomlPositions, tomlPath, type TomlPosition } from './toml-positions.ts';

/** Configuration files are written by hand, so a larger file is probably the wrong file. */
const MAX_FILE_BYTES = 1024 * 1024;
const INTEGER = /^[+-]?(?:0x[0-9a-f_]+|0o[0-7_]+|0b[01_]+|[0-9][0-9_]*)$/i;

export type TomlTable = ReadonlyMap<string, unknown>;

export class TomlDocument {
  /** Tables are Maps, so that no key can be mistaken for a property. */
  readonly root: TomlTable;
  /** How messages name the file. */
  readonly name: string;
  readonly #positions: ReadonlyMap<string, TomlPosition>;

  constructor(text: string, name: string) {
    this.name = name;
    const parsed = parse(text, name);
    this.#positions = scanTomlPositions(text);
    this.root = this.#readTable(parsed, []);
  }

  /**
   * Returns a location such as `config/node1.toml:3`. An absent key gets the line of its table, or
   * no line if that is absent too.
   */
  placeOf(path: readonly (string | number)[]): string {
    for (let length = path.length; length > 0; length -= 1) {
      const position = this.#positions.get(tomlPath(path.slice(0, length)));
      if (position !== undefined) return `${this.name}:${position.line}`;
    }
    return this.name;
  }

  /** Returns the source text of a value, or undefined if the key is absent. */
  rawOf(path: readonly (string | number)[]): string | undefined {
    return this.#positions.get(tomlPath(path))?.raw;
  }

  #readTable(table: object, path: readonly (string | number)[]): TomlTable {
    return new Map(
      Object.entries(table).map(([key, value]) => [key, this.#readValue(value, [...path, key])]),
    );
  }

  #readValue(value: unknown, path: readonly (string | number)[]): unknown {
    if (Array.isArray(value)) {
      return value.map((item: unknown, index) => this.#readValue(item, [...path, index]));
    }
    if (typeof value === 'number' || typeof value === 'bigint') {
      return readNumber(value, this.rawOf(path));
    }
    if (value instanceof Date || typeof value !== 'object' || value === null) return value;
    return this.#readTable(value, path);
  }
}

function readNumber(value: number | bigint, raw: string | undefined): unknown {
  if (raw === undefined) return value;
  if (!INTEGER.test(raw)) return Number.NaN;
  const digits = raw.replaceAll('_', '');
  const isNegative = digits.startsWith('-');
  const magnitude = BigInt(digits.replace(/^[+-]/, ''));
  const exact = isNegative ? -magnitude : magnitude;
  const rounded = Number(exact);
  return Number.isSafeInteger(rounded) ? rounded : exact;
}

function parse(text: string, name: string): object {
  try {
    return toml.parse(text);
  } catch (error) {
    const { line, message } = error as { line?: unknown; message?: unknown };
    // The parser counts lines from zero, and shows an excerpt below its first line.
    const place = typeof line === 'number' ? `${name}:${line + 1}` : name;
    const first = String(message).split('\n')[0] ?? '';
    const reason = first.replace(/ at row \d+, col \d+, pos \d+:?$/, '');
    throw configError(
      [{ place, message: `not TOML: ${reason}${describeInvisible(text, line)}` }],
      ['Each line is key = value, a [table], or a # comment; strings need quotes.'],
    );
  }
}

/** An editor shows a no-break space as a space, and a lone CR as a line break. */
function describeInvisible(text: string, lineIdx: unknown): string {
  const line = typeof lineIdx === 'number' ? (text.split('\n')[lineIdx] ?? '') : '';
  if (line.includes('\r')) return '; lines must end in LF or CRLF, but this one ends in CR';
  return line.includes('\u00a0') ? '; the line has a no-break space (U+00A0)' : '';
}

export interface ReadTomlOptions {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** How messages name the file; default: `path`. */
  readonly name?: string | undefined;
  /** The advice to show if the file does not exist. */
  readonly ifMissing?: Advice;
}

/** Throws `OMNIKV_INVALID_CONFIG`, or `OMNIKV_IO` if the file cannot be read. */
export function readTomlDocument(options: ReadTomlOptions): TomlDocument {
  const name = options.name ?? options.path;
  const text = textOfFile(readBytes(options, name));
  if (text === undefined) {
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', `${name} is not UTF-8 text`, {
      suggestions: [`Save ${name} as UTF-8, then try again.`],
    });
  }
  return new TomlDocument(text, name);
}

function readBytes(options: ReadTomlOptions, name: string): Uint8Array {
  const { fileSystem, path } = options;
  let status;
  let bytes = new Uint8Array();
  try {
    status = fileSystem.status(path);
    if (status?.kind === 'file' && status.sizeBytes <= MAX_FILE_BYTES) {
      bytes = new Uint8Array(fileSystem.readFile(path));
    }
  } catch (error) {
    throw systemError(error, `${name} cannot be read`);
  }
  if (status === undefined) {
    const suggestions = options.ifMissing === undefined ? {} : { suggestions: [options.ifMissing] };
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', `${name} does not exist`, suggestions);
  }
  if (status.kind !== 'file') {
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', `${name} is not a file`, {
      suggestions: [`Replace ${name} with a TOML file.`],
    });
  }
  if (status.sizeBytes > MAX_FILE_BYTES) {
    const size = `${status.sizeBytes} bytes long; at most ${MAX_FILE_BYTES} are allowed`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', `${name} is ${size}`, {
      suggestions: [`Check that ${name} is the configuration file, and shorten it.`],
    });
  }
  return bytes;
}
