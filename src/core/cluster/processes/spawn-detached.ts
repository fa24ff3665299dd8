/** Runs a Node.js program in its own process group, so that it can outlive the terminal. */

import { setMaxListeners } from 'node:events';
import type { Options } from 'execa';

import { spawn, type ChildProcess } from '../../base/platform/node/without-execa.ts';

export interface Detached {
  /** The child has no `pid` if it could not be started, and must then not be signalled. */
  readonly child: ChildProcess;
  /** Resolves to "exit status 65", "SIGKILL" or similar when the process exits. Never rejects. */
  readonly ended: Promise<string>;
}

export type Spawner = (
  node: string,
  words: readonly string[],
  options: {
    readonly cwd: string;
    readonly env: NodeJS.ProcessEnv;
    readonly stdio: ['ignore', number | 'ignore', number | 'inherit' | 'ignore', ...'ipc'[]];
  },
) => Detached;

/** Loads execa on demand, because most commands start no process. */
export async function loadSpawner(): Promise<Spawner> {
  try {
    // execa makes this call after it has spawned the process, and under jsdom it throws.
    setMaxListeners(0, new AbortController().signal);
  } catch {
    return spawnWithoutExeca;
  }
  const { execa } = await import('execa');
  return (node, words, options) => {
    // execa would consume a channel's early messages, and keep this process alive for further ones.
    if (options.stdio.includes('ipc')) return spawnWithoutExeca(node, words, options);
    const subprocess = execa(node, words, {
      // execa accepts any file descriptor, but its types list only the first ten.
      ...(options as unknown as Options),
      detached: true,
      extendEnv: false,
      reject: false,
    });
    const ended = subprocess.then(({ exitCode, signal, originalMessage }) =>
      exitCode === undefined ? String(signal ?? originalMessage) : `exit status ${exitCode}`,
    );
    return { child: subprocess.nodeChildProcess, ended };
  };
}

export const spawnWithoutExeca: Spawner = (node, words, options) => {
  const child = spawn(node, words, { ...options, detached: true });
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(error.message));
    child.on('exit', (status, signal) => resolve(signal ?? `exit status ${String(status)}`));
  });
  return { child, ended };
};
