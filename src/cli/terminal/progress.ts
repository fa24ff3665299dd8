/**
 * Shows the progress of a step once it has taken half a second.
 *
 * On a terminal, the line has a spinner and ends with ✓ or ✗. Otherwise one plain line is printed
 * at the start, one for each new detail, and one at the end. Progress goes to standard error only,
 * and is off under --json.
 */

import { formatDuration } from '../../core/base/text.ts';
import type { Output } from './output.ts';

const BAR_WIDTH = 24;
const SHOW_AFTER_MS = 500;
const FRAME_MS = 80;
const BAR_MS = 100;
const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'] as const;
const CLEAR_LINE = '\r\u001b[K';

/**
 * Shows `label` if `work` takes longer than half a second, followed by the details that `work`
 * reports.
 */
export async function runStep<Result>(
  output: Output,
  label: string,
  work: (tell: (detail: string) => void) => Promise<Result>,
): Promise<Result> {
  if (output.isJson) return await work(() => undefined);
  const line = new StepLine(output, label);
  try {
    const result = await work((detail) => line.setDetail(detail));
    line.finish('✓');
    return result;
  } catch (error) {
    line.finish('✗');
    throw error;
  }
}

/** Adds a progress bar. `share` says how much is done, from 0 to 1, or undefined if that is not known. */
export async function runMeasuredStep<Result>(
  output: Output,
  label: string,
  work: () => Promise<Result>,
  share?: () => number | undefined,
): Promise<Result> {
  return await runStep(output, label, async (tell) => {
    const timer = setInterval(() => {
      const done = share?.();
      if (done !== undefined) tell(progressBar(done, output.isStderrTerminal));
    }, BAR_MS);
    try {
      return await work();
    } finally {
      clearInterval(timer);
    }
  });
}

class StepLine {
  readonly #output: Output;
  readonly #label: string;
  readonly #startedMs = performance.now();
  readonly #delay: NodeJS.Timeout;
  #timer: NodeJS.Timeout | undefined;
  #isShown = false;
  #frame = 0;
  #detail = '';
  #printedDetail = '';

  constructor(output: Output, label: string) {
    this.#output = output;
    this.#label = label;
    this.#delay = setTimeout(() => this.#show(), SHOW_AFTER_MS);
    this.#delay.unref();
  }

  setDetail(text: string): void {
    this.#detail = text;
    if (this.#isShown && !this.#output.isStderrTerminal) this.#printPlain();
  }

  finish(mark: '✓' | '✗'): void {
    clearTimeout(this.#delay);
    clearInterval(this.#timer);
    if (!this.#isShown) return;
    if (mark === '✓' && this.#output.isStderrTerminal && !this.#output.keepsSteps) {
      this.#output.stderr.write(CLEAR_LINE);
      return;
    }
    const took = formatDuration(performance.now() - this.#startedMs);
    const painted = this.#output.paint(mark, mark === '✓' ? 'green' : 'red', this.#output.stderr);
    const prefix = this.#output.isStderrTerminal ? CLEAR_LINE : '';
    this.#output.stderr.write(`${prefix}${painted} ${this.#label} (${took})\n`);
  }

  #show(): void {
    this.#isShown = true;
    if (!this.#output.isStderrTerminal) {
      this.#output.stderr.write(`${this.#label} …\n`);
      if (this.#detail !== '') this.#printPlain();
      return;
    }
    this.#draw();
    this.#timer = setInterval(() => this.#draw(), FRAME_MS);
    this.#timer.unref();
  }

  #draw(): void {
    const frame = FRAMES[this.#frame % FRAMES.length] ?? '';
    this.#frame += 1;
    // A terminal may report 0 columns.
    const { columns = 0 } = this.#output.stderr;
    const width = (columns === 0 ? 80 : columns) - 3;
    const whole = this.#detail === '' ? this.#label : `${this.#label}: ${this.#detail}`;
    // The detail says what the step waits for, so a narrow terminal loses the label first.
    const text = whole.length > width && this.#detail !== '' ? this.#detail : whole;
    this.#output.stderr.write(`${CLEAR_LINE}${frame} ${text.slice(0, Math.max(width, 10))}`);
  }

  #printPlain(): void {
    if (this.#detail === this.#printedDetail) return;
    this.#printedDetail = this.#detail;
    this.#output.stderr.write(`  ${this.#detail}\n`);
  }
}

/**
 * `share` is from 0 to 1. Without a terminal each change is a new line, so there are only ten
 * steps.
 */
function progressBar(share: number, isTerminal: boolean): string {
  const done = Math.min(1, share || 0);
  if (!isTerminal) return `${Math.floor(done * 10) * 10}%`;
  const bar = '█'.repeat(Math.round(done * BAR_WIDTH)).padEnd(BAR_WIDTH, '░');
  return `${bar} ${Math.floor(done * 100)}%`;
}
