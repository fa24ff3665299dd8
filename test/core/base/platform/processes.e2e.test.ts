/**
 * A process is identified by its pid, start time and boot id together (S5, D30), with either
 * adapter.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { afterEach, describe, expect, it } from 'vitest';

import { IS_LINUX } from '../../../../scripts/support/processes.js';
import {
  linuxProcesses,
  parseProcessStat,
} from '../../../../src/core/base/platform/linux/processes.ts';
import {
  parseRows,
  PortableProcesses,
} from '../../../../src/core/base/platform/portable/processes.ts';
import type { ProcessIdentity } from '../../../../src/core/base/platform/ports/processes.ts';
import { until } from '../../../support/until.ts';

const children: ChildProcess[] = [];

afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});

/** Starts `sleep` with the command line of a node. */
async function startNode(...words: readonly string[]): Promise<number> {
  const child = spawn(
    process.execPath,
    ['-e', 'console.log(1); setInterval(() => {}, 1e6)', '--', ...words],
    { stdio: ['ignore', 'pipe', 'ignore'], detached: true },
  );
  children.push(child);
  await once(child.stdout, 'data');
  return child.pid ?? 0;
}

const portable = new PortableProcesses();

describe.each([
  ...(IS_LINUX ? [{ source: '/proc', processes: linuxProcesses }] : []),
  { source: 'ps', processes: portable },
])('a process as $source shows it', ({ processes }) => {
  it('is found while exactly this process lives (S5)', async () => {
    const self = processes.current();
    expect(await processes.inspect(self)).toMatchObject({ isStopped: false, nodePid: undefined });
    const others: readonly ProcessIdentity[] = [
      { ...self, startTime: self.startTime + 500 },
      { ...self, startTime: self.startTime - 500 },
      { ...self, bootId: 'another boot' },
      { ...self, osPid: 2 ** 22 + 1 },
    ];
    for (const other of others) expect(await processes.inspect(other)).toBeUndefined();
  });

  it.runIf(IS_LINUX)(
    'does not match an identity that the other adapter recorded, even with the same pid',
    async () => {
      const others = processes === portable ? linuxProcesses : portable;
      expect(await processes.inspect(others.current())).toBeUndefined();
    },
  );

  it('is identified from its start, leads a process group, and shows when it is paused', async () => {
    const starting = startNode('--dir', '/a b/ö', '--node', '7', '--place', '1:2', '--ipc');
    // The portable adapter assumes that the process has only just started.
    const identity = processes.spawned(children.at(-1)!.pid!);
    const osPid = await starting;
    expect(await processes.inspect(identity)).toEqual({
      isStopped: false,
      isExiting: false,
      group: osPid,
      nodePid: 7,
    });
    process.kill(osPid, 'SIGSTOP');
    await until(async () => (await processes.inspect(identity))?.isStopped === true, 'stopped');
    process.kill(osPid, 'SIGKILL');
    await until(async () => (await processes.inspect(identity)) === undefined, 'gone');
  });

  it('is recognised as a node by its command line, in any order of the arguments', async () => {
    const osPids = [
      await startNode('--dir', '/a b/c', '--node', '7', '--place', '1:2', '--recover'),
      await startNode('--node', '12', '--dir', '/d'),
    ];
    const found = await processes.nodes();
    const nodes = osPids.map((osPid) => found.find(({ identity }) => identity.osPid === osPid));
    expect(nodes).toMatchObject([
      { pid: 7, directory: '/a b/c' },
      { pid: 12, directory: '/d' },
    ]);
    expect(await processes.nodeOf(osPids[0] ?? 0)).toEqual(nodes[0]);
    expect(await processes.nodeOf(process.pid)).toBeUndefined();
    expect(await processes.nodeOf(2 ** 22 + 1)).toBeUndefined();
  });

  it('counts as dead when it is a zombie, though it has a pid (D30)', async () => {
    // The child exits after the shell has been replaced by a program that never reaps it.
    const shell = spawn('sh', ['-c', 'sleep 0.5 & echo $!; exec sleep 60']);
    children.push(shell);
    const [line] = (await once(shell.stdout, 'data')) as [Buffer];
    const identity = processes.spawned(Number(line.toString()));
    await until(async () => (await processes.inspect(identity)) === undefined, 'dead');
    expect(() => process.kill(identity.osPid, 0)).not.toThrow();
  });
});

describe("parsing the system's process information", () => {
  it.each([
    ['runs', { flags: 0x400000, pending: 0 }, false],
    ['has SIGTERM pending', { flags: 0x400000, pending: 1 << 14 }, false],
    ['has SIGKILL pending', { flags: 0x400000, pending: 1 << 8 }, true],
    ['has received a fatal signal', { flags: 0x400400, pending: 0 }, true],
    ['is exiting', { flags: 0x400004, pending: 0 }, true],
  ])('/proc: shows whether a process that %s is about to be gone', (_, task, isExiting) => {
    const fields = Array.from({ length: 30 }, () => 0);
    fields[9 - 4] = task.flags;
    fields[31 - 4] = task.pending;
    expect(parseProcessStat(`17 (node) R ${fields.join(' ')}`)?.isExiting).toBe(isExiting);
  });

  it('/proc: finds the fields after any command name', () => {
    const fields = Array.from({ length: 30 }, (_, at) => String(at + 4)).join(' ');
    const stat = { state: 'S', parent: 4, group: 5, session: 6, startTime: 22, isExiting: false };
    expect(parseProcessStat(`17 (a) b) (c) S ${fields}`)).toEqual(stat);
    expect(parseProcessStat('17 (short) S 1')).toBeUndefined();
    expect(parseProcessStat('')).toBeUndefined();
  });

  it('ps: accepts the rows of Linux and macOS, and nothing else', () => {
    const text = [
      '    1     0 S<Ll Thu Dec 17 17:55:45 2026 /sbin/init --node 1',
      '  501   501 Ss   Mon Jan  5 07:08:09 2026     node main.js --dir /x --node 3',
      '  502   501 Z    Mon Jan  5 07:08:09 2026',
      'ps: a warning',
      '',
    ].join('\n');
    const startTime = Date.UTC(2026, 0, 5, 7, 8, 9) / 1_000;
    expect(parseRows(text)).toEqual([
      expect.objectContaining({ osPid: 1, group: 0, state: 'S' }),
      { osPid: 501, group: 501, state: 'S', startTime, command: 'node main.js --dir /x --node 3' },
      { osPid: 502, group: 501, state: 'Z', startTime, command: '' },
    ]);
  });
});

it.runIf(IS_LINUX)(
  'a process that could not read the boot id is still found by its pid and start time',
  async () => {
    const self = { ...linuxProcesses.current(), bootId: 'unknown' };
    expect(await linuxProcesses.inspect(self)).toBeDefined();
    expect(
      await linuxProcesses.inspect({ ...self, startTime: self.startTime + 1 }),
    ).toBeUndefined();
  },
);
