/** Runs a benchmark script, and cleans up after it when it ends, fails or is interrupted. */

import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const controller = new AbortController();
/** Aborts when a signal asks the script to stop. */
export const interruption: AbortSignal = controller.signal;

const interrupted = new Promise<never>((_, reject) => {
  interruption.addEventListener('abort', () => reject(new Error('interrupted')));
});
interrupted.catch(() => undefined);

/** The calls of `withStarted` that have not finished their cleanup. */
const unfinished = new Set<Promise<unknown>>();

/** Starts something in a temporary directory and runs `use`. Then stops it and removes the directory. */
export async function withStarted<Running extends { stop(): Promise<void> }, R>(
  start: (directory: string) => Promise<Running>,
  use: (running: Running, directory: string) => Promise<R>,
): Promise<R> {
  if (interruption.aborted) throw new Error('interrupted');
  const whole = withDirectory(async (directory) => {
    const running = await start(directory);
    try {
      return await Promise.race([use(running, directory), interrupted]);
    } finally {
      await running.stop();
    }
  });
  unfinished.add(whole);
  return await whole.finally(() => unfinished.delete(whole));
}

/**
 * A shell removes the directory if this process is killed, which closes the shell's input.
 * omnikv's nodes then exit, because their data is gone.
 */
export async function withDirectory<R>(use: (directory: string) => Promise<R>): Promise<R> {
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-bench-'));
  const reaper = spawn('sh', ['-c', 'read -r line; rm -rf "$0"', directory], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  try {
    return await use(directory);
  } finally {
    reaper.kill('SIGKILL');
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Prints the message of an error, and sets the exit status to `failureStatus`. */
export async function runScript(
  name: string,
  script: () => Promise<void>,
  failureStatus = 1,
): Promise<void> {
  // This variable makes every start of Node read certificates. `node -e 0` then takes three times
  // as long, which would flatter every figure that is compared with it. `builtCommit` needs the copy.
  process.env.NPM_EXTRA_CA_CERTS ??= process.env.NODE_EXTRA_CA_CERTS ?? '';
  delete process.env.NODE_EXTRA_CA_CERTS;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => controller.abort());
  try {
    await script();
  } catch (error) {
    process.stderr.write(`${name}: ${error instanceof Error ? error.message : String(error)}\n`);
    await Promise.allSettled(unfinished);
    // An abandoned measurement may still have clients that reconnect forever.
    process.exit(failureStatus);
  }
}
