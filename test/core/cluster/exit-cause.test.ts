/** The cause of a death that the node could not report itself, and its remedy. */

import { expect, it } from 'vitest';

import { renderAll } from '../../../src/core/base/advice/index.ts';
import { exitCauseOf, type ExitTraces } from '../../../src/core/cluster/processes/exit-cause.ts';

const STARTED = '{"level":"info","event":"started"}';
const WARNING = '(node:7) ExperimentalWarning: something';

function causeOf(traces: Partial<ExitTraces>) {
  const nothing = { how: undefined, lines: [STARTED], hasRebooted: false, hasOomKills: false };
  return exitCauseOf({ pid: 2, ...nothing, ...traces });
}

it.each<[string, Partial<ExitTraces>, string, string]>([
  [
    'the heap limit',
    {
      lines: [
        'FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory',
        ' 1: 0x1',
      ],
    },
    'heap limit',
    '--max-old-space-size',
  ],
  [
    'a failed allocation',
    { lines: ['# Fatal process out of memory: Zone'] },
    'no memory',
    'Free memory',
  ],
  [
    'the OOM killer',
    { how: 'SIGKILL', hasOomKills: true },
    "probably by the kernel's OOM killer",
    'dmesg',
  ],
  ['kill -9', { lines: [WARNING] }, "not by the kernel's OOM killer", 'omnikv recover 2'],
  [
    'a kill on a system that does not count kills',
    { hasOomKills: undefined },
    'kill -9 or',
    'omnikv recover 2',
  ],
  ['another signal', { how: 'SIGSEGV', hasOomKills: true }, 'killed by SIGSEGV', 'omnikv logs 2'],
  ['a reboot', { hasRebooted: true, hasOomKills: true }, 'restarted', 'omnikv recover 2'],
  [
    'an invalid option',
    { how: 'exit status 9', lines: ['node: --nope is not allowed in NODE_OPTIONS'] },
    '--nope',
    'unset OMNIKV_NODE_OPTIONS',
  ],
  [
    'an uncaught error',
    { lines: ['TypeError: x is undefined', 'Node.js v20'] },
    'TypeError: x',
    'omnikv logs 2',
  ],
  [
    'an error on a full disk',
    { lines: ['OMNIKV_IO: ENOSPC: no space', STARTED] },
    'no space',
    'disk',
  ],
])('names %s', (_name, traces, message, remedy) => {
  const cause = causeOf(traces);
  expect(cause?.message).toContain(message);
  expect(renderAll(cause!.suggestions).join('\n')).toContain(remedy);
});

it('finds no cause after an orderly stop', () => {
  expect(causeOf({ how: 'exit status 0' })).toBeUndefined();
  expect(causeOf({ lines: ['{"level":"info","event":"stopped"}'] })).toBeUndefined();
});

it('quotes no control characters', () => {
  expect(causeOf({ lines: ['Error: \u001b[2J'] })?.message).not.toContain('\u001b');
});
