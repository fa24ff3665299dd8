/** The log of one process, together with what it has printed on its standard error. */

import { statSync } from 'node:fs';

import { crashFileOf } from '../../core/base/platform/node/file-logger.ts';
import { LogTail } from './log-tail.ts';
import { parseLogLine, sortByTime, type LogLine } from './render-log-line.ts';

export class ProcessLog {
  readonly #pid: LogLine['pid'];
  readonly #crashFile: string;
  readonly #log: LogTail;
  readonly #crash: LogTail;

  constructor(pid: LogLine['pid'], path: string) {
    this.#pid = pid;
    this.#crashFile = crashFileOf(path);
    this.#log = new LogTail(path);
    this.#crash = new LogTail(this.#crashFile);
  }

  readLast(lineCount: number): LogLine[] {
    const lines = this.#merge(this.#log.readLast(lineCount), this.#crash.readLast(lineCount));
    return lines.slice(Math.max(lines.length - lineCount, 0));
  }

  readNew(): LogLine[] {
    return this.#merge(this.#log.readNew(), this.#crash.readNew());
  }

  #merge(logged: readonly string[], printed: readonly string[]): LogLine[] {
    const lines = logged.map((text) => parseLogLine(this.#pid, text));
    if (printed.length === 0) return lines;
    const time = statSync(this.#crashFile, { throwIfNoEntry: false })?.mtime.toISOString() ?? '';
    const dated = printed.map((text) => ({ ...parseLogLine(this.#pid, text), time }));
    return sortByTime([...lines, ...dated]);
  }
}
