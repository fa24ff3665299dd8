/** The release check leaves no process behind, however a command of it ends. */

import { once } from 'node:events';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.ts';

/** Both sleepers ignore SIGINT. One leaves the session, and the other loses its environment. */
const SLEEPERS = 'setsid sleep 600 >&- 2>&- & first=$!; env -i sleep 600 >&- 2>&- & echo $first $!';

async function start(reset: string, last: string) {
  const words = [
    join(ROOT, 'scripts/release/contained.js'),
    reset,
    'sh',
    '-c',
    `${SLEEPERS}; ${last}`,
  ];
  const guard = execa(process.execPath, words, { detached: true, reject: false });
  const pids = String(await once(guard.stdout, 'data'))
    .trim()
    .split(' ');
  const living = async (): Promise<number[]> => {
    const { stdout } = await execa({
      reject: false,
      lines: true,
    })`ps -o pid=,stat= -p ${pids.join()}`;
    return stdout.filter((line) => !line.includes('Z')).map((line) => parseInt(line, 10));
  };
  onTestFinished(async () => (await living()).forEach((pid) => process.kill(pid, 'SIGKILL')));
  return { guard, living };
}

it("an interruption ends the command's processes, and not those that another command keeps", async () => {
  const kept = await start('true', 'exit 0');
  expect((await kept.guard).exitCode).toBe(0);
  const { guard, living } = await start('', 'wait');
  expect(await living()).toHaveLength(2);
  guard.stdin.destroy();
  expect((await guard).exitCode).toBe(130);
  expect(await living()).toEqual([]);
  expect(await kept.living()).toHaveLength(2);
});

it('a command that fails keeps its status, and leaves no process', async () => {
  const { guard, living } = await start('', 'exit 7');
  expect((await guard).exitCode).toBe(7);
  expect(await living()).toEqual([]);
});
