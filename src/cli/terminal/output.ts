/**
 * The one place where commands write.
 *
 * Standard output carries the answer and nothing else; notes, progress and errors go to standard
 * error. Under --json there is exactly one envelope on standard output: {"ok":true,…} or
 * {"ok":false,"error":{code,message,exit,suggestions},…}, and notes are part of it. u64 values are
 * strings in JSON. Colour is an addition, never the only sign, and is off unless a terminal reads.
 */

import type { OmnikvError } from '../../core/errors.js';
import { escapeControls, printable, shellQuote } from '../../core/text.js';
import { wrapText } from './wrap-text.js';

export type JsonObject = Readonly<Record<string, unknown>>;

export interface OutputStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
  readonly destroyed?: boolean | undefined;
  write(chunk: string | Uint8Array): unknown;
  once?(event: 'drain' | 'close', listener: () => void): unknown;
}

export interface OutputOptions {
  readonly isJson: boolean;
  /** What --dir names: the commands that are advised must be about the same cluster. */
  readonly directory?: string | undefined;
  /** Default: that of the process, as is all below. */
  readonly stdout?: OutputStream;
  readonly stderr?: OutputStream;
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

export type Paint = (text: string, colour: Colour) => string;

export interface Drawing {
  readonly paint: Paint;
  readonly columns: number;
  readonly rows: number;
}

/** A quoted word, which is the user's text. An apostrophe within a word does not begin one. */
const QUOTED = /(?<!\S)(?:\$'(?:\\.|[^'\\])*'|'[^']*'(?:\\''[^']*')*|"(?:\\.|[^"\\])*")/g;
/** The start of a command that acts on a cluster. */
const CLUSTER_COMMAND =
  /(?<![^\s(`])omnikv (?!help|explain|check|clusters|completion|demo|simulate)(?=[a-z])/;
const QUOTED_OR_COMMAND = new RegExp(`(${QUOTED.source})|${CLUSTER_COMMAND.source}`, 'g');

const MAX_WARNINGS = 20;

const COLOURS = { red: 31, green: 32, yellow: 33, dim: 2, bold: 1 } as const;
export type Colour = keyof typeof COLOURS;

export class Output {
  readonly isJson: boolean;
  readonly #options: Required<Omit<OutputOptions, 'directory'>>;
  readonly #directory: string | undefined;
  readonly #notes: string[] = [];
  #warningCount = 0;

  constructor(options: OutputOptions) {
    const { stdout, stderr, env: environment } = process;
    this.#options = { stdout, stderr, environment, ...options };
    this.isJson = options.isJson;
    this.#directory = options.directory;
  }

  get isTerminal(): boolean {
    return this.#options.stdout.isTTY === true;
  }

  /** True if a picture may be drawn over the last one. */
  get canRedraw(): boolean {
    return this.isTerminal && !this.isJson && this.#options.environment.TERM !== 'dumb';
  }

  /** How pictures are drawn here; elsewhere than on a terminal as for one of 80 columns. */
  get drawing(): Drawing {
    const { columns = 0, rows = 0 } = this.#options.stdout;
    return {
      paint: (text, colour) => this.paint(text, colour),
      columns: columns > 0 ? columns : 80,
      rows: rows > 0 ? rows : 24,
    };
  }

  get stderr(): OutputStream {
    return this.#options.stderr;
  }

  /** True if a spinner and colours may be drawn on standard error. */
  get isStderrTerminal(): boolean {
    return this.#options.stderr.isTTY === true && this.#options.environment.TERM !== 'dumb';
  }

  /** A sentence: a terminal would break it within words. */
  prose(text: string, indent = ''): void {
    for (const line of this.#wrapped(text, this.#options.stdout, indent)) this.line(line);
  }

  /** One line of the answer in its text form; nothing under --json. */
  line(text: string): void {
    if (!this.isJson) this.#options.stdout.write(`${text}\n`);
  }

  /** Bytes of the answer, exactly. */
  bytes(bytes: Uint8Array): void {
    if (!this.isJson) this.#options.stdout.write(bytes);
  }

  /** The answer under --json. */
  success(answer: JsonObject): void {
    if (this.isJson) this.#json({ ok: true, ...answer, ...this.#notesField() });
  }

  /** One object of a stream: only streams (logs) write more than one line of JSON. */
  streamItem(item: JsonObject): void {
    if (this.isJson) this.#json(item);
  }

  /**
   * Whole lines of a stream that is NDJSON with and without --json. A promise if the reader is
   * behind: it ends when there is room again, or when nobody reads any more.
   */
  lines(text: string): Promise<void> | undefined {
    const { stdout } = this.#options;
    const shown = this.isTerminal ? escapeControls(text) : text;
    const isBehind = stdout.write(shown) === false && stdout.destroyed !== true;
    if (!isBehind || stdout.once === undefined) return undefined;
    return new Promise((resolve) => {
      for (const event of ['drain', 'close'] as const) stdout.once?.(event, resolve);
    });
  }

  /** `isCommand`: is never broken, so that it can be pasted. */
  note(note: string, options: { readonly isCommand?: boolean } = {}): void {
    const text = this.#advise(note);
    if (this.isJson) this.#notes.push(text);
    else {
      const { stderr } = this.#options;
      for (const line of options.isCommand === true ? [text] : this.#wrapped(text, stderr)) {
        stderr.write(`${this.paint(printable(line), 'dim', stderr)}\n`);
      }
    }
  }

  /** Goes to standard error even under --json, so that the results stay the same. */
  warn(text: string): void {
    this.#warningCount += 1;
    if (this.#warningCount > MAX_WARNINGS + 1) return;
    const shown = this.#warningCount > MAX_WARNINGS ? 'further warnings are not shown' : text;
    this.#options.stderr.write(`warning: ${printable(shown)}\n`);
  }

  failure(error: OmnikvError, answer: JsonObject = {}): void {
    if (this.isJson) {
      const { code, message, exit } = error;
      const suggestions = error.suggestions.map((text) => this.#advise(text));
      const described = { code, message, exit, suggestions };
      this.#json({ ok: false, error: described, ...answer, ...this.#notesField() });
      return;
    }
    const stderr = this.#options.stderr;
    const text = this.#wrapped(`${error.code} ${printable(error.message)}`, stderr).join('\n');
    const lines = [text.replace(error.code, this.paint(error.code, 'red', stderr))];
    // Never broken: pasted, the first half of a command may be another one.
    for (const suggestion of error.suggestions) {
      lines.push(`  try: ${printable(this.#advise(suggestion))}`);
    }
    stderr.write(`${lines.join('\n')}\n`);
  }

  /** A spinner's line must not run into what follows. */
  endLine(): void {
    if (this.isStderrTerminal && !this.isJson) this.#options.stderr.write('\r\u001b[K');
  }

  /** The stack, for those who ask for it. */
  debug(thrown: Error): void {
    if (!this.#options.environment.OMNIKV_DEBUG) return;
    this.#options.stderr.write(`${thrown.stack ?? ''}\n`);
  }

  paint(text: string, colour: Colour, stream: OutputStream = this.#options.stdout): string {
    const environment = this.#options.environment;
    // NO_COLOR: any value but the empty one (no-color.org).
    const isPlain = Boolean(environment.NO_COLOR) || environment.TERM === 'dumb';
    if (stream.isTTY !== true || isPlain) return text;
    return `\u001b[${COLOURS[colour]}m${text}\u001b[0m`;
  }

  /** A command that was copied without --dir could do its work to another cluster. */
  #advise(text: string): string {
    const [flags = ''] = text.replaceAll(QUOTED, "''").split(' -- ', 1);
    if (this.#directory === undefined || /(?<!\S)--dir(?![\w-])/.test(flags)) return text;
    const command = `omnikv --dir ${shellQuote(this.#directory)} `;
    return text.replaceAll(QUOTED_OR_COMMAND, (_, quoted: string | undefined) => quoted ?? command);
  }

  /** Elsewhere a line stays one, for whoever searches for it. */
  #wrapped(text: string, { isTTY, columns = 0 }: OutputStream, indent = ''): readonly string[] {
    if (isTTY !== true || columns === 0) return [text];
    return text.split('\n').flatMap((line) => wrapText(line, columns, indent));
  }

  #json(value: JsonObject): void {
    this.#options.stdout.write(`${toJson(value)}\n`);
  }

  #notesField(): JsonObject {
    return this.#notes.length === 0 ? {} : { notes: this.#notes };
  }
}

/** JSON.stringify alone leaves characters that a terminal executes, such as U+009B. */
export function toJson(value: unknown): string {
  return escapeControls(
    JSON.stringify(value, (_key, item: unknown) =>
      typeof item === 'bigint' ? item.toString() : item,
    ),
  );
}

export function quoteForMessage(text: string, limit = 60): string {
  const characters = Array.from(text.slice(0, limit * 2));
  const isCut = characters.length > limit || text.length > limit * 2;
  const shown = isCut ? `${characters.slice(0, limit).join('')}…` : text;
  return JSON.stringify(shown);
}

/** Columns aligned by two spaces; the last column may be as long as it likes. */
export function renderTable(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => {
      widths[column] = Math.max(widths[column] ?? 0, cell.length);
    });
  }
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}
