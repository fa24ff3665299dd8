import { nodeStatus, openHandle } from '../../src/core/client/index.ts';
import { say } from '../harness/targets.ts';
import { nodesOf, runOmnikv, statusOf } from '../omnikv/omnikv-system.ts';
import { untilReady } from '../processes.ts';

/**
 * Kills a follower with SIGKILL, and returns the time from the start of `omnikv recover` until the
 * node has applied as many entries as it had before.
 */
export async function restartFollowerMs(directory: string): Promise<number> {
  const follower = (await statusOf(directory)).find(({ role }) => role === 'follower');
  if (follower === undefined) throw new Error('the cluster has no follower');
  process.kill(follower.osPid, 'SIGKILL');
  const startedMs = performance.now();
  await runOmnikv(directory, 'recover', String(follower.pid));
  const client = openHandle(await nodesOf(directory, 3));
  try {
    await untilReady(`node ${follower.pid}`, async () => {
      const { appliedIdx } = await nodeStatus(client, follower.pid);
      return appliedIdx >= follower.appliedIdx;
    });
  } finally {
    client.close();
  }
  const restartMs = performance.now() - startedMs;
  say(`restart with ${follower.appliedIdx} entries: ${restartMs.toFixed(0)} ms`);
  return restartMs;
}
