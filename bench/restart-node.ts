/**
 * Kills a node with SIGKILL and measures how long `recover` takes until it serves again.
 *
 * Serving: the command has returned and the node has applied at least what it had before. The
 * command's own start is part of the figure.
 */

import { nodeStatus, openHandle } from '../src/core/client/index.js';
import { nodeStartMs } from './node-start.js';
import { nodesOf, runOmnikv, statusOf } from './omnikv/omnikv-system.js';
import { untilReady } from './processes.js';
import { say } from './targets.js';

export interface Restart {
  readonly role: string;
  readonly pid: number;
  /** Until the command returned. */
  readonly recoveredMs: number;
  readonly restartMs: number;
  /** `node -e 0`, just before. */
  readonly nodeMs: number;
}

export async function restartOne(directory: string, role: 'leader' | 'follower'): Promise<Restart> {
  const victim = (await statusOf(directory)).find((node) => node.role === role);
  if (victim === undefined) throw new Error(`no ${role}`);
  const nodeMs = await nodeStartMs();
  process.kill(victim.osPid, 'SIGKILL');
  const startedMs = performance.now();
  await runOmnikv(directory, 'recover', String(victim.pid));
  const recoveredMs = performance.now() - startedMs;
  const client = openHandle(await nodesOf(directory, 3));
  try {
    await untilReady(`node ${victim.pid}`, async () => {
      const { appliedIdx } = await nodeStatus(client, victim.pid);
      return appliedIdx >= victim.appliedIdx;
    });
  } finally {
    client.close();
  }
  const restartMs = performance.now() - startedMs;
  const figures = `${restartMs.toFixed(0)} ms (the command ${recoveredMs.toFixed(0)})`;
  say(`${role} ${victim.pid}, ${victim.appliedIdx} entries: ${figures}`);
  return { role, pid: victim.pid, recoveredMs, restartMs, nodeMs };
}
