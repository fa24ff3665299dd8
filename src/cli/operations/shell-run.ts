/**
 * Runs the lines of a shell one operation at a time, and prints what the equivalent commands print.
 *
 * The client is reopened when it is old or the cluster did not respond, so that a shell survives
 * restarts. Age matters because a request id includes a log index that the client has seen: the
 * cluster could mistake a new id with an old index for an expired one (K7).
 */

import { joinAdvice, partsOf, type Action } from '../../core/base/advice/index.ts';
import { scanAll, type Client } from '../../core/client/index.ts';
import { adviceOf, EXIT, OmnikvError } from '../../core/base/errors.ts';
import { parseOperation, splitOperations } from '../verbs/operation-line.ts';
import { quoteWord, type Statement } from '../syntax/line-syntax.ts';
import { outcomeToJson, runOperation } from './operation-outcome.ts';
import type { Outcome } from './operation-outcome.ts';
import { OutcomeTally } from './outcome-tally.ts';
import type { Output } from '../terminal/output.ts';
import { VERBS, VERB_NAMES, type KeyOperation } from '../verbs/index.ts';
import { usageOf, type ScanRequest } from '../syntax/verb.ts';

const HANDLE_AGE_MS = 5_000;
const COMPLETED_KEYS = 50;
const COMPLETION_MS = 200;

/** Looks for the keys that a scan has left out, and may turn its outcome into a failure. */
interface ScanCheck {
  after(client: Client, scan: ScanRequest, outcome: Outcome): Promise<Outcome>;
}

export interface ShellRunOptions {
  readonly output: Output;
  readonly deadlineMs: number;
  /** True in an interactive shell, where an error follows its line and needs no line number. */
  readonly isTyped: boolean;
  readonly open: () => Promise<Client>;
  /** Adds the state of the nodes to an error. */
  readonly explain: (error: OmnikvError) => Promise<OmnikvError>;
  readonly newScanCheck: (output: Pick<Output, 'warn'>) => ScanCheck;
}

export class ShellRun {
  readonly #options: ShellRunOptions;
  readonly tally = new OutcomeTally();
  #client: Client | undefined;
  #openedAtMs = 0;
  #scans: ScanCheck | undefined;
  isBusy = false;
  hasUnknown = false;
  /**
   * If `isOver` is set, the rest of the current line is skipped, because it could overtake a write
   * with an unknown outcome or because the user interrupted it.
   */
  #line = { isOver: false };

  constructor(options: ShellRunOptions) {
    this.#options = options;
  }

  /** Runs one line. Returns false if the shell should exit. */
  async line(text: string, number: number): Promise<boolean> {
    const split = splitOperations(text);
    if (split.kind === 'bad') {
      await this.#report(number, { column: split.column }, undefined, failed(split.error));
      return true;
    }
    const line: { readonly isOver: boolean } = (this.#line = { isOver: false });
    for (const [at, statement] of split.statements.entries()) {
      if (!(await this.#statement(text, statement, number))) return false;
      if (!line.isOver) continue;
      if (at + 1 < split.statements.length) {
        this.#options.output.note('the rest of the line was not run');
      }
      return true;
    }
    return true;
  }

  /**
   * Aborts the current operation, which is reported as failed or unknown, and skips the rest of its
   * line.
   */
  giveUp(): void {
    this.#line.isOver = true;
    this.close();
  }

  close(): void {
    this.#client?.close();
    this.#client = undefined;
  }

  async keys(prefix: string): Promise<readonly string[]> {
    if (this.isBusy) return [];
    const client = await this.#handle();
    const scan = { prefix, limit: COMPLETED_KEYS, isKeysOnly: true, deadlineMs: COMPLETION_MS };
    const page = await scanAll(client, { ...scan, consistency: 'local' });
    return page.items.map(({ key }) => key);
  }

  async #statement(
    line: string,
    statement: Statement | 'object',
    number: number,
  ): Promise<boolean> {
    const word = statement === 'object' ? '' : (statement[0]?.text ?? '');
    if (word === 'exit' || word === 'quit') return false;
    if (word === 'help') {
      for (const text of helpOf(statement === 'object' ? '' : (statement[1]?.text ?? '')))
        this.#options.output.line(text);
      return true;
    }
    const parsed = parseOperation(line, statement);
    if (parsed.kind === 'bad') {
      await this.#report(number, { column: parsed.column }, undefined, failed(parsed.error));
      // If the quotes were forgotten, the transaction's other statements would now run one by one.
      const verbWord = word === 'omnikv' && statement !== 'object' ? statement[1]?.text : word;
      this.#line.isOver ||= VERBS.get(verbWord ?? '')?.name === 'transaction';
      return true;
    }
    if (parsed.warning !== undefined)
      this.#options.output.warn(`line ${number}, ${parsed.warning}`);
    await this.#operation(number, parsed.operation);
    return true;
  }

  async #operation(number: number, operation: KeyOperation): Promise<void> {
    this.isBusy = true;
    try {
      const outcome = await this.#outcomeOf(operation);
      await this.#report(number, {}, operation, outcome);
      const isLost = outcome.kind !== 'ok' && outcome.error.exit === EXIT.unavailable;
      if (isLost || outcome.kind === 'unknown') this.close();
    } finally {
      this.isBusy = false;
    }
  }

  async #outcomeOf(operation: KeyOperation): Promise<Outcome> {
    const { deadlineMs, isTyped, output, newScanCheck } = this.#options;
    try {
      const client = await this.#handle();
      const outcome = await runOperation(client, operation, { deadlineMs, changesAs: 'oneShots' });
      if (operation.kind !== 'scan') return outcome;
      // A script is warned once, and a person after each scan.
      if (isTyped) this.#scans = newScanCheck({ warn: (text) => output.note(text) });
      return await (this.#scans ??= newScanCheck(output)).after(client, operation, outcome);
    } catch (error) {
      // The client could not be opened: the cluster is gone or its files are unreadable. The shell
      // continues.
      if (error instanceof OmnikvError) return failed(error);
      throw error;
    }
  }

  async #handle(): Promise<Client> {
    if (performance.now() - this.#openedAtMs > HANDLE_AGE_MS) this.close();
    if (this.#client === undefined) {
      this.#client = await this.#options.open();
      this.#openedAtMs = performance.now();
    }
    return this.#client;
  }

  async #report(
    line: number,
    place: { readonly column?: number },
    operation: KeyOperation | undefined,
    outcome: Outcome,
  ): Promise<void> {
    const { output, explain } = this.#options;
    this.tally.add(line, outcome);
    this.hasUnknown ||= outcome.kind === 'unknown';
    this.#line.isOver ||= outcome.kind === 'unknown';
    output.streamItem({ line, ...place, ...outcomeToJson(operation, outcome) });
    if (output.isJson) return;
    if (outcome.kind === 'ok') outcome.answer.print?.(output);
    else {
      outcome.print?.(output);
      const isPlaced = place.column !== undefined && !this.#options.isTyped;
      if (isPlaced) output.note(`line ${line}, column ${place.column}:`);
      output.failure(asTypedHere(await explain(outcome.error)));
    }
  }
}

/** Adapts an error's suggestions to the shell, where an operation is typed as a line. */
function asTypedHere(error: OmnikvError): OmnikvError {
  const suggestions = adviceOf(error).map((item) => joinAdvice(partsOf(item).map(asLine), ''));
  return new OmnikvError(error.code, error.message, { suggestions, cause: error });
}

function asLine(part: string | Action): string | Action {
  if (typeof part === 'string' || part.kind !== 'command') return part;
  const [verb = '', ...words] = part.words;
  // `keyCommand` has already written a line for a key that no argument can name.
  if (verb === 'shell' && words[0] === '-c') return words[1]!;
  // Only a command has --db.
  if (!VERB_NAMES.includes(verb) || words.includes('--db')) return part;
  const lastFlagAt = words.includes('--') ? words.indexOf('--') : words.length;
  const typed = words.map((word, at) =>
    at <= lastFlagAt && word.startsWith('--') ? word : quoteWord(word),
  );
  return [verb, ...typed].join(' ');
}

function failed(error: OmnikvError): Outcome {
  return { kind: 'failed', error, facts: {} };
}

function helpOf(name: string): readonly string[] {
  const verb = VERBS.get(name);
  const shown = verb === undefined ? [...new Set(VERBS.values())] : [verb];
  const lines = shown.map((each) => `${usageOf(each)}\n  ${each.summary}`);
  if (verb !== undefined) return lines;
  return [
    ...lines,
    'help [OPERATION], exit; ; between operations, # before a comment, quotes around spaces',
  ];
}
