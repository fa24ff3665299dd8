/**
 * Ensures that a cluster does not outlive the process that started it, however that process exits.
 *
 * A shell reads from a pipe that only this process holds. If the pipe closes without a line, the
 * cluster was not closed, and the shell executes reaper.ts. Until then the cost is one sleeping
 * shell instead of a Node process. The shell has its own process group, because Ctrl-C signals a
 * whole group. A pipe to the nodes themselves would not work: a paused node cannot see it close.
 */

import { once } from 'node:events';
import { Socket } from 'node:net';

import { spawn } from '../../core/base/platform/node/without-execa.ts';
import { deferredProgram, EXEC_PROGRAM } from '../../core/base/platform/programs/own-programs.ts';
import { systemError } from '../../core/base/system-error.ts';

const INHERITED = /^(?:PATH|LD_LIBRARY_PATH|OMNIKV_.*)$/;
const SCRIPT = `read -r line && exit
${EXEC_PROGRAM} "$@"`;

export interface Reaper {
  readonly osPid: number;
  /** Makes the reaper exit without cleaning up. Call this once the cluster has been discarded. */
  dismiss(): Promise<void>;
}

/** `keptId` is the id of a cluster whose files must stay. */
export async function spawnReaper(directory: string, keptId = ''): Promise<Reaper> {
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name));
  const program = await deferredProgram('dist/esm/reaper.js');
  const child = spawn('/bin/sh', ['-c', SCRIPT, 'sh', directory, keptId], {
    cwd: '/',
    detached: true,
    // Do not inherit Node options, such as a debugger port or a loader, that were meant for the
    // test.
    env: { ...Object.fromEntries(inherited), ...program },
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // The shell may have been killed, which is no reason to fail a test.
  child.stdin.on('error', () => undefined);
  // The `spawn` event would never arrive if the test has replaced `process.nextTick`.
  if (child.pid === undefined) {
    const [error] = (await once(child, 'error')) as [unknown];
    throw systemError(error, 'the process that tidies up cannot be started');
  }
  child.unref();
  if (child.stdin instanceof Socket) child.stdin.unref();
  return {
    osPid: child.pid,
    dismiss: async () => {
      if (child.exitCode !== null || child.signalCode !== null) return;
      child.ref();
      const exit = once(child, 'exit');
      child.stdin.end('\n');
      await exit;
    },
  };
}
