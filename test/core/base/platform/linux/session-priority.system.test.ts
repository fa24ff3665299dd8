/** A process can lower its session's share of CPU time, and restore it. */

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { afterEach, describe, expect, it } from 'vitest';

import { setLowPriority } from '../../../../../src/core/base/platform/linux/session-priority.ts';
import { until } from '../../../../support/until.ts';

let child: ChildProcess;

async function start({ detached }: { readonly detached: boolean }): Promise<number> {
  child = spawn('sleep', ['60'], { detached, stdio: 'ignore' });
  await new Promise((resolve) => child.once('spawn', resolve));
  return child.pid!;
}

const niceOf = (osPid: number): number =>
  Number(/nice (-?\d+)/.exec(readFileSync(`/proc/${osPid}/autogroup`, 'utf8'))?.[1]);

afterEach(() => {
  child.kill('SIGKILL');
});

describe.runIf(existsSync('/proc/self/autogroup'))('the priority of a session', () => {
  it('is lowered, and raised again', async () => {
    const osPid = await start({ detached: true });
    await until(() => setLowPriority(osPid, true), 'the kernel takes it');
    expect(niceOf(osPid)).toBeGreaterThan(0);
    await until(() => setLowPriority(osPid, false), 'the kernel takes it');
    expect(niceOf(osPid)).toBe(0);
  });

  it('is left alone if the session belongs to a terminal or to the parent process', async () => {
    const osPid = await start({ detached: false });
    const before = niceOf(osPid);
    expect(setLowPriority(osPid, true)).toBe(true);
    expect(niceOf(osPid)).toBe(before);
  });

  it('needs no retry if the process is gone', () => {
    expect(setLowPriority(2 ** 30, true)).toBe(true);
  });
});
