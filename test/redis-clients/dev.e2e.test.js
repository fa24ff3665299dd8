/** Real test suites pass under `omnikv dev`, also while it kills leaders. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { commandLine } from '../../src/core/base/text.ts';
import { RUN_JS, runCli } from '../support/cli.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { LACKS_VENV, OMNIKV, VENV_PYTHON } from './programs.js';

const FAILOVERS = 3;
const PYTEST = [VENV_PYTHON, '-B', '-m', 'pytest', '-p', 'no:cacheprovider'];
const suite = (name) => join(import.meta.dirname, 'dev', name);

const project = new TempCluster();
beforeAll(() => {
  mkdirSync(project.path('bin'));
  symlinkSync(RUN_JS, project.path('bin', 'omnikv'));
});
afterAll(() => project.dispose());

function dev(flags, command) {
  const PATH = [project.path('bin'), dirname(process.execPath), process.env.PATH].join(delimiter);
  const environment = { PATH, FAILOVERS: String(FAILOVERS) };
  return runCli(['dev', ...PATIENT, ...flags, '--', ...command], {
    cwd: project.directory,
    environment,
  });
}

it.skipIf(LACKS_VENV)(
  'suites with BullMQ and pytest pass while leaders are killed, and the faults and the seed are reported',
  async () => {
    const bullmq = commandLine([process.execPath, '--test', suite('bullmq-suite.js')]);
    const pytest = commandLine([...PYTEST, suite('test_orders.py')]);
    // Both suites meet the same faults. The second one flushes its database.
    const both = `${bullmq} & REDIS_URL=$REDIS_URL/1 ${pytest}; status=$?; wait $! && exit $status`;
    const { status, stdout, stderr } = await dev(['--chaos', '--seed', '42'], ['sh', '-c', both]);
    expect(status, stdout + stderr).toBe(0);
    for (const summary of ['pass 1', '2 passed']) expect(stdout).toContain(summary);
    expect(Number(/\((\d+) crash/.exec(stderr)[1])).toBeGreaterThanOrEqual(FAILOVERS);
    expect(stderr).toMatch(/crash node \d, the leader,[^]*--seed 0x0+2a repeats.*\n$/);
  },
);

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
