/**
 * Makes sure that a cluster does not outlive the process that started it, however that one ends.
 *
 * A shell reads from a pipe that only this process holds. When the pipe ends without a line, nobody
 * has closed the cluster and nobody will: the shell becomes the reaper. Until then it costs one sleeping
 * process and no Node. It has a process group of its own, as Ctrl-C reaches whole groups. A channel to
 * the nodes would not do: a paused one does not see it close.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Socket } from 'node:net';

import { packagePath } from '../package-path.js';
import { systemError } from '../system-error.js';

const INHERITED = /^(?:PATH|LD_LIBRARY_PATH|OMNIKV_.*)$/;
const SCRIPT = 'read -r line || exec "$@"';

export interface Reaper {
  /** The cluster is gone: nothing is left to do. */
  dismiss(): Promise<void>;
}

export async function spawnReaper(directory: string): Promise<Reaper> {
  const entry = packagePath('dist/esm/reaper.js');
  const child = spawn('/bin/sh', ['-c', SCRIPT, 'sh', process.execPath, entry, directory], {
    cwd: '/',
    detached: true,
    // Options of Node were meant for the test: a debugger's port, a loader.
    env: Object.fromEntries(Object.entries(process.env).filter(([name]) => INHERITED.test(name))),
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // It may have been killed, which is no reason to fail a test.
  child.stdin.on('error', () => undefined);
  // The `spawn` event would never arrive if the test has replaced `process.nextTick`.
  if (child.pid === undefined) {
    const [error] = (await once(child, 'error')) as [unknown];
    throw systemError(error, 'the process that tidies up cannot be started');
  }
  child.unref();
  if (child.stdin instanceof Socket) child.stdin.unref();
  return {
    dismiss: async () => {
      if (child.exitCode !== null || child.signalCode !== null) return;
      child.ref();
      const exit = once(child, 'exit');
      child.stdin.end('\n');
      await exit;
    },
  };
}
