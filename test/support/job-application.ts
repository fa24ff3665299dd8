/** Applications on test hosts that print `added N` for each acknowledged job, and `ran N` for each run. */

import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';

import { packagePath } from '../../src/core/base/package-path.js';
import type { HostProcess } from './hosts.js';
import { until } from './until.js';

export const PYTHON = packagePath('test/redis-clients/node_modules/.venv/bin/python');
const PROGRESS_JOBS = 10;
/** If the first Sentinel in its list is silent, Celery waits for it again on each new connection. */
const RECOVERY_MS = 300_000;

export function lacksLibraries(): boolean {
  if (existsSync(PYTHON)) return false;
  process.stderr.write('skipped: first run node scripts/redis-clients.js --python\n');
  return true;
}

/** The jobs that the processes of one application report. */
export class JobApplication {
  readonly #jobs = { added: new Set<number>(), ran: new Set<number>() };
  readonly #processes: readonly HostProcess[];
  readonly #name: string;
  #log = '';

  constructor(name: string, ...processes: HostProcess[]) {
    this.#name = name;
    this.#processes = processes;
    for (const { child } of processes) {
      child.stderr!.on('data', (chunk: Buffer) => (this.#log += chunk.toString()));
      createInterface(child.stdout!).on('line', (line) => {
        const [event, n] = line.split(' ');
        if (event === 'added' || event === 'ran') this.#jobs[event].add(Number(n));
      });
    }
  }

  /** Waits until jobs that were added after this call have run, and returns the last one's number. */
  async progress(): Promise<number> {
    const wanted = Math.max(0, ...this.#jobs.added) + PROGRESS_JOBS;
    const describeState = () => `job ${wanted} of ${this.#name}: ${this.#log.slice(-3_000)}`;
    await until(() => Math.max(...this.#jobs.added) >= wanted, describeState, RECOVERY_MS);
    await until(() => Math.max(...this.#jobs.ran) >= wanted, describeState, RECOVERY_MS);
    expect(this.#processes.map(({ child }) => child.exitCode)).not.toContainEqual(
      expect.any(Number),
    );
    return wanted;
  }

  /** The acknowledged jobs up to `last` that have not run. */
  missing(last: number): number[] {
    return [...this.#jobs.added].filter((n) => n <= last && !this.#jobs.ran.has(n));
  }
}
