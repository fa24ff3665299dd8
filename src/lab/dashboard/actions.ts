/**
 * Runs the actions that the dashboard's web page requests, as CLI commands on the dashboard's
 * cluster.
 *
 * An action therefore has the locking, validation and errors of its command, and the user can type
 * the line that the page shows. Only the commands and flags in `ALLOWED` can run. None of them
 * accepts a file name or destroys a node's data.
 */

import * as z from 'zod/mini';

import { isErrorId, OmnikvError } from '../../core/base/errors.ts';
import { commandLine } from '../../core/base/text.ts';
import type { ActionRecord } from './api-types.ts';

const FOR = '--for';
const SHAPE = ['--delay', '--jitter', '--drop', '--duplicate', '--reorder', '--rate'];

/** The flags that each allowed command may have. */
const ALLOWED: Readonly<Record<string, readonly string[]>> = {
  start: [],
  crash: [],
  recover: [],
  pause: [],
  resume: [],
  cut: [FOR, '--reset'],
  heal: [],
  link: [...SHAPE, FOR],
  disk: ['--delay', '--stall', '--heal', FOR],
  scenario: [FOR, '--reset'],
  'leader move': [],
  put: ['--node', '--only-node', '--text', '--ttl'],
  get: ['--node', '--only-node', '--consistency'],
};

const KEPT = 50;
/** Every running action is a child process. */
const MAX_RUNNING = 8;
const MAX_ANSWER_LENGTH = 1_000;

export interface CommandResult {
  /** The exit status, or undefined if a signal killed the command. */
  readonly status: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ActionRunnerOptions {
  /** Runs `omnikv` with these arguments on the dashboard's cluster. Never rejects. */
  readonly run: (words: readonly string[]) => Promise<CommandResult>;
  /** Unix time in milliseconds. */
  readonly nowMs: () => number;
}

export class ActionRunner {
  readonly #options: ActionRunnerOptions;
  #runningCount = 0;
  #count = 0;
  #last: readonly ActionRecord[] = [];

  constructor(options: ActionRunnerOptions) {
    this.#options = options;
  }

  /** The last 50 actions, oldest first. */
  get last(): readonly ActionRecord[] {
    return this.#last;
  }

  get isRunning(): boolean {
    return this.#runningCount > 0;
  }

  /**
   * Resolves when the command has exited. Throws OMNIKV_USAGE or OMNIKV_OVERLOADED without starting
   * it.
   */
  async do(words: readonly string[]): Promise<ActionRecord> {
    checkWords(words);
    if (this.#runningCount >= MAX_RUNNING) {
      const message = `${this.#runningCount} commands of this dashboard are still running`;
      throw new OmnikvError('OMNIKV_OVERLOADED', message);
    }
    this.#count += 1;
    const action: ActionRecord = {
      id: this.#count,
      atMs: this.#options.nowMs(),
      words,
      command: commandLine(['omnikv', ...words]),
      state: 'running',
      answer: undefined,
    };
    this.#last = [...this.#last, action].slice(-KEPT);
    this.#runningCount += 1;
    // The plain output of `get` does not tell bytes from text, or a final line break from the value's own.
    const isGet = words[0] === 'get';
    const end = await this.#options.run(isGet ? words.toSpliced(1, 0, '--json') : words);
    this.#runningCount -= 1;
    const done: ActionRecord = {
      ...action,
      ...((isGet ? valueIn(end) : undefined) ?? resultOf(end)),
    };
    this.#last = this.#last.map((other) => (other.id === done.id ? done : other));
    return done;
  }
}

function checkWords(words: readonly string[]): void {
  const [first = '', second = ''] = words;
  const name = first === 'leader' ? `${first} ${second}` : first;
  const flags = Object.hasOwn(ALLOWED, name)
    ? ALLOWED[name]!
    : reject(`the dashboard cannot run ${name}`);
  const dashes = words.indexOf('--');
  const flagsGiven = words.slice(0, dashes === -1 ? undefined : dashes);
  for (const word of flagsGiven.filter((word) => word.startsWith('-') && word !== '-')) {
    const flag = word.split('=', 1)[0]!;
    if (!flags.includes(flag)) reject(`the dashboard cannot run ${name} with ${flag}`);
  }
  if (words.some((word) => word.includes('\0'))) reject('an argument must not contain a zero byte');
  // A lone dash makes a command read standard input, which is empty here.
  if (words.includes('-')) reject('the argument - means standard input, which the dashboard lacks');
}

function reject(message: string): never {
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [`The dashboard can run: ${Object.keys(ALLOWED).join(', ')}.`],
  });
}

type Result = Pick<ActionRecord, 'state' | 'answer'>;

const GET_OUTPUT = z.union([
  z.object({ value: z.object({ kind: z.string(), value: z.string() }) }),
  z.object({ error: z.object({ message: z.string(), suggestions: z.array(z.string()) }) }),
]);

/** Reads the output of `get --json`. Returns undefined if the command ended without any. */
function valueIn({ stdout }: CommandResult): Result | undefined {
  let output: z.infer<typeof GET_OUTPUT>;
  try {
    output = GET_OUTPUT.parse(JSON.parse(stdout));
  } catch {
    return undefined;
  }
  if ('error' in output) {
    const { message, suggestions } = output.error;
    return { state: 'failed', answer: inOneLine([message, ...suggestions.slice(0, 1)]) };
  }
  const { kind, value } = output.value;
  const text = kind === 'bytes' ? `0x${Buffer.from(value, 'base64').toString('hex')}` : value;
  return { state: 'done', answer: shortened(text) };
}

function resultOf({ status, stdout, stderr }: CommandResult): Result {
  if (status === 0) return { state: 'done', answer: inOneLine(stdout.split('\n')) };
  const lines = stderr.split('\n');
  const at = lines.findLastIndex((line) => isErrorId(line.split(' ', 1)[0]!));
  // The CLI prints the error id and the message on one line, and suggestions on the next lines.
  const [problem = '', ...next] = lines.slice(Math.max(at, 0));
  const message = at === -1 ? problem : problem.slice(problem.indexOf(' ') + 1);
  const ended = status === undefined ? 'the command was killed' : `exit status ${status}`;
  const answer = inOneLine([message, ...next.slice(0, 1).map((line) => line.trim())]);
  return { state: 'failed', answer: answer ?? ended };
}

function inOneLine(lines: readonly string[]): string | undefined {
  return shortened(lines.filter((line) => line !== '').join('; '));
}

function shortened(text: string): string | undefined {
  if (text.length <= MAX_ANSWER_LENGTH) return text === '' ? undefined : text;
  // Do not end in the first half of a surrogate pair.
  return `${text.slice(0, MAX_ANSWER_LENGTH).replace(/[\ud800-\udbff]$/, '')}…`;
}
