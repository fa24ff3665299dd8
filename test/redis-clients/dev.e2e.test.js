/** Real test suites pass under `omnikv dev`, also while it kills leaders. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { RUN_JS, runCli } from '../support/cli.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { LACKS_VENV, OMNIKV, VENV_PYTHON } from './programs.js';

const PYTEST = [VENV_PYTHON, '-B', '-m', 'pytest', '-p', 'no:cacheprovider'];
const suite = (name) => join(import.meta.dirname, 'dev', name);

const project = new TempCluster();
beforeAll(() => {
  mkdirSync(project.path('bin'));
  symlinkSync(RUN_JS, project.path('bin', 'omnikv'));
});
afterAll(() => project.dispose());

function dev(flags, command, failovers = 0) {
  const PATH = [project.path('bin'), dirname(process.execPath), process.env.PATH].join(delimiter);
  const environment = { PATH, FAILOVERS: String(failovers) };
  return runCli(['dev', ...PATIENT, ...flags, '--', ...command], {
    cwd: project.directory,
    environment,
  });
}

describe.each([
  ['BullMQ', [process.execPath, '--test', suite('bullmq-suite.js')], 'pass 1', false],
  ['pytest', [...PYTEST, suite('test_orders.py')], '2 passed', LACKS_VENV],
])('a suite with %s', (_, command, summary, lacks) => {
  it.skipIf(lacks)('passes', async () => {
    const { status, stdout, stderr } = await dev([], command);
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toContain(summary);
  });

  it.skipIf(lacks)(
    'passes while leaders are killed, and the faults and the seed are reported',
    async () => {
      const { status, stdout, stderr } = await dev(['--chaos', '--seed', '42'], command, 3);
      expect(status, stdout + stderr).toBe(0);
      expect(stdout).toContain(summary);
      expect(Number(/\((\d+) crash/.exec(stderr)[1])).toBeGreaterThanOrEqual(3);
      expect(stderr).toMatch(/crash node \d, the leader,[^]*--seed 0x0+2a repeats.*\n$/);
    },
  );
});

it.skipIf(LACKS_VENV)(
  "the manual's test kills the leader, and passes only with a majority left",
  async () => {
    writeFileSync(
      project.path('test_manual.py'),
      codeBlocks('docs/start/development.md', 'python')[0],
    );
    const { status, stdout, stderr } = await dev(['--nodes', '3'], PYTEST);
    expect(status, stdout + stderr).toBe(0);
    const control = await dev([], PYTEST);
    expect([control.status, control.stdout]).toEqual([
      1,
      expect.stringContaining('MasterDownError'),
    ]);
  },
);

it.skipIf(LACKS_VENV)('the server exits with 0 when its terminal is closed', async () => {
  const terminal = `
import os, pty, sys
pid, terminal = pty.fork()
if pid == 0: os.execv(sys.argv[1], sys.argv[1:])
shown = b""
while b"Ctrl-C" not in shown: shown += os.read(terminal, 1024)
os.close(terminal)
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
  const command = [...OMNIKV, 'dev', '--port', '0', ...PATIENT];
  expect((await execa(VENV_PYTHON, ['-c', terminal, ...command])).stdout).toBe('0');
});
