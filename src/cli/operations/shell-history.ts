/**
 * The history of `omnikv shell`, stored in a file that only its owner can read (mode 600).
 *
 * A line that is empty or begins with whitespace is not stored. If the file cannot be read or
 * written, the shell continues without a history.
 */

import { appendFileSync, chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { reasonOf } from '../../core/base/errors.ts';
import { nodeFileSystem } from '../../core/base/platform/node/node-file-system.ts';
import { replaceFile, temporaryOf } from '../../core/base/platform/replace-file.ts';

export const MAX_HISTORY_LINES = 1_000;
const PRIVATE = 0o600;

/** Returns the path of the history file. As XDG specifies, a relative XDG_STATE_HOME is ignored. */
export function historyPath(environment: Readonly<Record<string, string | undefined>>): string {
  const state = environment.XDG_STATE_HOME ?? '';
  const base = isAbsolute(state) ? state : join(homedir(), '.local', 'state');
  return join(base, 'omnikv', 'history');
}

export class ShellHistory {
  readonly #path: string;
  /** Newest first, as readline expects. */
  readonly lines: readonly string[];
  problem: string | undefined;

  constructor(path: string) {
    this.#path = path;
    const lines = this.#try(() => this.#load()) ?? [];
    this.lines = [...lines].reverse();
  }

  add(line: string): void {
    if (line.trim() === '' || /^\s/.test(line) || this.problem !== undefined) return;
    this.#try(() => appendFileSync(this.#path, `${line}\n`, { mode: PRIVATE }));
  }

  #load(): readonly string[] {
    mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 });
    appendFileSync(this.#path, '', { mode: PRIVATE });
    chmodSync(this.#path, PRIVATE);
    const all = readFileSync(this.#path, 'utf8').split('\n').slice(0, -1);
    const kept = all.slice(-MAX_HISTORY_LINES);
    if (all.length > 2 * MAX_HISTORY_LINES) {
      const text = kept.map((line) => `${line}\n`).join('');
      const temporary = temporaryOf(this.#path, process.pid);
      replaceFile(nodeFileSystem, this.#path, text, { temporary });
    }
    return kept;
  }

  #try<Result>(work: () => Result): Result | undefined {
    try {
      return work();
    } catch (error) {
      this.problem = reasonOf(error);
      return undefined;
    }
  }
}
