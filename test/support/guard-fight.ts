/**
 * Many processes fight for the guard of one directory, and some die while they hold it.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { during, until } from './until.ts';

const RIVAL = fileURLToPath(new URL('guard-rival.js', import.meta.url));
const TWO_AT_ONCE = 3;
const LEAST_TAKINGS = 50;

export type GuardAdapter = 'named' | 'linux';

/** Runs a program as a container does, so that it cannot see the abstract sockets of others. */
export const IN_OTHER_NETWORK = ['unshare', '--user', '--map-root-user', '--net'];

export interface FightReport {
  readonly takings: number;
  /** How many rivals were killed while they held the guard. */
  readonly killed: number;
  readonly twoAtOnce: number;
  /** The error output of the rivals, which must be empty. */
  readonly errors: string;
}

export function spawnRival(
  directory: string,
  adapter: GuardAdapter,
  mode: 'keep' | 'fight',
  prefix: readonly string[] = [],
): ChildProcess {
  const words = [...prefix, process.execPath, RIVAL, directory, adapter, mode];
  return spawn(words[0] ?? '', words.slice(1), { stdio: ['ignore', 'pipe', 'pipe'] });
}

export async function fightForGuard(options: {
  readonly directory: string;
  /** One adapter per rival. */
  readonly adapters: readonly GuardAdapter[];
  readonly durationMs: number;
}): Promise<FightReport> {
  const report = { takings: 0, killed: 0, twoAtOnce: 0, errors: '' };
  const rivals = new Set<ChildProcess>();
  let isOver = false;
  const join = (adapter: GuardAdapter): void => {
    const rival = spawnRival(options.directory, adapter, 'fight');
    rivals.add(rival);
    rival.stdout?.on('data', (dots: Buffer) => (report.takings += dots.length));
    rival.stderr?.on('data', (text: Buffer) => (report.errors += text.toString()));
    rival.once('close', (status) => {
      rivals.delete(rival);
      if (status === TWO_AT_ONCE) report.twoAtOnce++;
      if (isOver) return;
      if (status === null) report.killed++;
      join(adapter);
    });
  };
  options.adapters.forEach(join);
  await during(options.durationMs, async () => {
    await new Promise((resolve) => setTimeout(resolve, 20));
  });
  // A busy machine may need all that time to start the rivals.
  await until(() => report.takings >= LEAST_TAKINGS, 'the guard is taken often');
  isOver = true;
  const ends = [...rivals].map((rival) => new Promise((resolve) => rival.once('close', resolve)));
  for (const rival of rivals) rival.kill('SIGKILL');
  await Promise.all(ends);
  return report;
}
