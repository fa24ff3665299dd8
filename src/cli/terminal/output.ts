/**
 * Commands print their results, notes and errors through this module.
 *
 * Standard output carries only the result; notes, progress and errors go to standard error. Under
 * --json, the result is one object, the envelope, which includes the notes: {"ok":true,…} or
 * {"ok":false,"error":{code,message,exit,suggestions},…}. Streaming commands also print one object
 * per item; of these, `logs` and `watch` print an envelope only for an error. u64 values are
 * strings in JSON. Colour never carries information on its own, and is used only on a terminal.
 */

import {
  layOut,
  renderAdvice,
  renderAll,
  renderSuggestions,
  SHELL,
  type Advice,
  type Audience,
  type Invocation,
  type SupervisedAudience,
} from '../../core/base/advice/index.ts';
import { parseClusterUrl } from '../../core/base/cluster-url.ts';
import { adviceOf, type OmnikvError } from '../../core/base/errors.ts';
import { escapeControls, printable } from '../../core/base/text.ts';
import { wrapAdvice } from './wrap-text.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export interface OutputStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
  readonly destroyed?: boolean | undefined;
  write(chunk: string | Uint8Array): unknown;
  once?(event: 'drain' | 'close', listener: () => void): unknown;
  off?(event: 'drain' | 'close', listener: () => void): unknown;
}

export interface OutputOptions {
  readonly isJson: boolean;
  /**
   * The value of --dir. It is added to suggested commands, so that they act on the same cluster.
   */
  readonly directory?: string | undefined;
  /** The value of --url, which is added in the same way. */
  readonly url?: string | undefined;
  /** This option and the following ones default to those of the process. */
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

const MAX_WARNINGS = 20;

const COLOURS = { red: 31, green: 32, yellow: 33, dim: 2, bold: 1 } as const;
export type Colour = keyof typeof COLOURS;

export class Output {
  readonly isJson: boolean;
  /** Returns the reader of advice, if a supervisor runs the cluster's node. */
  findSupervised: () => SupervisedAudience | undefined = () => undefined;
  /** The user's command line, which `again()` repeats in advice. */
  invocation: Invocation | undefined;
  /** Whether a step that has succeeded leaves its line on a terminal. */
  keepsSteps = true;
  readonly #options: Required<Omit<OutputOptions, 'directory' | 'url'>>;
  /** The flag that named the cluster, with its value. */
  readonly #clusterFlag: Audience['cluster'];
  readonly #notes: string[] = [];
  #warningCount = 0;

  constructor(options: OutputOptions) {
    const { stdout, stderr, env: environment } = process;
    this.#options = { stdout, stderr, environment, ...options };
    this.isJson = options.isJson;
    this.#clusterFlag = clusterFlagOf(options);
  }

  /** The reader of this command's advice. */
  get audience(): Audience {
    const audience = this.findSupervised() ?? SHELL;
    const cluster = audience.cluster ?? this.#clusterFlag;
    return { ...audience, cluster, invocation: this.invocation };
  }

  get isTerminal(): boolean {
    return this.#options.stdout.isTTY === true;
  }

  /** True if the screen can be redrawn in place. */
  get canRedraw(): boolean {
    return this.isTerminal && !this.isJson && this.#options.environment.TERM !== 'dumb';
  }

  /** The colours and dimensions for drawing. Without a terminal, the size is 80 × 24. */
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

  /** Prints a sentence, wrapped between words on a terminal. */
  prose(text: Advice, indent = ''): void {
    for (const line of this.#wrapped(text, this.#options.stdout, indent)) this.line(line);
  }

  /** Prints one line of the text result. Does nothing under --json. */
  line(text: Advice): void {
    if (!this.isJson) this.#options.stdout.write(`${this.advise(text)}\n`);
  }

  /** Like `line`, but wraps the text in a terminal. A pipe gets one line, which scripts can match. */
  paragraph(text: Advice): void {
    this.prose(text, '  ');
  }

  /** Writes raw bytes. Does nothing under --json. */
  bytes(bytes: Uint8Array): void {
    if (!this.isJson) this.#options.stdout.write(bytes);
  }

  /** Prints the success envelope under --json. */
  success(answer: JsonObject): void {
    if (this.isJson) this.#json({ ok: true, ...answer, ...this.#notesField() });
  }

  /**
   * Prints one object of a stream under --json. Only streaming commands, such as `logs`, print more
   * than one line of JSON.
   */
  streamItem(item: JsonObject): void {
    if (this.isJson) this.#json(item);
  }

  /**
   * Writes whole lines of a stream, with or without --json. If the output is full, returns a
   * promise that resolves when it drains or closes.
   */
  lines(text: string): Promise<void> | undefined {
    const { stdout } = this.#options;
    const shown = this.isTerminal ? escapeControls(text) : text;
    const isBehind = stdout.write(shown) === false && stdout.destroyed !== true;
    if (!isBehind || stdout.once === undefined) return undefined;
    return new Promise((resolve) => {
      const events = ['drain', 'close'] as const;
      const resume = (): void => {
        for (const event of events) stdout.off?.(event, resume);
        resolve();
      };
      for (const event of events) stdout.once?.(event, resume);
    });
  }

  /**
   * Prints a note on standard error, or adds it to the JSON envelope. With `isCommand`, the note is
   * not wrapped, so that it can be pasted.
   */
  note(note: Advice, options: { readonly isCommand?: boolean } = {}): void {
    const text = this.advise(note);
    if (this.isJson) this.#notes.push(text);
    else {
      const { stderr } = this.#options;
      for (const line of options.isCommand === true ? [text] : this.#wrapped(note, stderr)) {
        stderr.write(`${this.paint(printable(line), 'dim', stderr)}\n`);
      }
    }
  }

  /** Prints a warning on standard error even under --json, so that the results stay the same. */
  warn(text: Advice): void {
    this.#warningCount += 1;
    if (this.#warningCount > MAX_WARNINGS + 1) return;
    const shown =
      this.#warningCount > MAX_WARNINGS ? 'further warnings are not shown' : this.advise(text);
    this.#options.stderr.write(`warning: ${printable(shown)}\n`);
  }

  failure(error: OmnikvError, answer: JsonObject = {}): void {
    if (this.isJson) {
      const suggestions = renderAll(adviceOf(error), this.audience);
      const { code, message, exit } = error;
      const described = { code, message, exit, suggestions };
      this.#json({ ok: false, error: described, ...answer, ...this.#notesField() });
      return;
    }
    const stderr = this.#options.stderr;
    const text = this.#wrapped(`${error.code} ${printable(error.message)}`, stderr).join('\n');
    const lines = [text.replace(error.code, this.paint(error.code, 'red', stderr))];
    // Suggestions are never wrapped: if pasted, the first half of a command may be a different
    // command.
    lines.push(...renderSuggestions(adviceOf(error), this.audience).map(printable));
    stderr.write(`${lines.join('\n')}\n`);
  }

  /** Clears a spinner's line, so that it does not run into the next output. */
  endLine(): void {
    if (this.isStderrTerminal && !this.isJson) this.#options.stderr.write('\r\u001b[K');
  }

  /** Prints the stack trace if OMNIKV_DEBUG is set. */
  debug(thrown: Error): void {
    if (!this.#options.environment.OMNIKV_DEBUG) return;
    this.#options.stderr.write(`${thrown.stack ?? ''}\n`);
  }

  paint(text: string, colour: Colour, stream: OutputStream = this.#options.stdout): string {
    const environment = this.#options.environment;
    // Any non-empty value of NO_COLOR disables colour (no-color.org).
    const isPlain = Boolean(environment.NO_COLOR) || environment.TERM === 'dumb';
    if (stream.isTTY !== true || isPlain) return text;
    return `\u001b[${COLOURS[colour]}m${text}\u001b[0m`;
  }

  /** Words advice for the node's supervisor, and adds the flag that named the cluster. */
  advise(advice: Advice): string {
    return typeof advice === 'string' ? advice : renderAdvice(advice, this.audience);
  }

  /**
   * Wraps text on a terminal only. In a pipe or a file each line stays whole, so that it can be
   * searched.
   */
  #wrapped(text: Advice, { isTTY, columns = 0 }: OutputStream, indent = ''): readonly string[] {
    if (isTTY !== true || columns === 0) return [this.advise(text)];
    const audience = typeof text === 'string' ? SHELL : this.audience;
    return wrapAdvice(layOut(text, audience), columns, indent);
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

/** Aligns cells in columns separated by two spaces, without trailing spaces. */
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

/** An invalid URL is never repeated, because it may contain a password or a key. */
function clusterFlagOf({ directory, url }: OutputOptions): Audience['cluster'] {
  if (directory !== undefined) return ['--dir', directory];
  if (url === undefined) return undefined;
  try {
    parseClusterUrl(url);
    return ['--url', url];
  } catch {
    return undefined;
  }
}
