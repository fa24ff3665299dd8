/**
 * One history for several clients, which record their own calls into the same file.
 *
 * The clients share a clock that never returns the same microsecond twice, so the times in the file
 * give the true order of events. Ids and caller numbers are unique across the clients.
 */

import { closeSync, openSync, writeSync } from 'node:fs';
import type { RecordHistoryOptions } from '../../src/lab/checker/recording.ts';

const FLUSH_CHARACTERS = 64 * 1024;

interface NumberedLine {
  readonly id?: number;
  readonly client?: number;
}

export class SharedHistory {
  readonly #fd: number;
  readonly #clientCount: number;
  #pending = '';
  #hasHeader = false;
  #isOpen = true;
  #lastUs = -1;

  constructor(path: string, clientCount: number) {
    this.#fd = openSync(path, 'w');
    this.#clientCount = clientCount;
  }

  /** Returns the recorder's settings for a client. Clients are numbered from 0. */
  recording(client: number): RecordHistoryOptions {
    return {
      writeLine: (line) => this.#write(renumbered(line, client, this.#clientCount)),
      clock: { nowMs: () => this.#nowMs() },
    };
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#flush();
    closeSync(this.#fd);
  }

  #write(line: string): void {
    // A call that ends after the file is closed stays open in the history, so its outcome counts as
    // unknown.
    if (!this.#isOpen) return;
    const isHeader = line.includes('"format"') && line.includes('"version"');
    if (isHeader && this.#hasHeader) return;
    this.#hasHeader ||= isHeader;
    this.#pending += `${line}\n`;
    if (this.#pending.length > FLUSH_CHARACTERS) this.#flush();
  }

  #flush(): void {
    writeSync(this.#fd, this.#pending);
    this.#pending = '';
  }

  /** Adds half a microsecond, so that converting to microseconds and rounding down is exact. */
  #nowMs(): number {
    this.#lastUs = Math.max(Math.floor(performance.now() * 1_000), this.#lastUs + 1);
    return (this.#lastUs + 0.5) / 1_000;
  }
}

/** The header has no id or caller, and is left unchanged. */
export function renumbered(line: string, client: number, clientCount: number): string {
  const fields = JSON.parse(line) as NumberedLine;
  const own = (number: number): number => number * clientCount + client;
  return JSON.stringify({
    ...fields,
    ...(fields.id === undefined ? {} : { id: own(fields.id) }),
    ...(fields.client === undefined ? {} : { client: own(fields.client) }),
  });
}
