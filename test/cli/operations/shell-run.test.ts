/** What a shell does with a line whose operations do not all complete. */

import { expect, it } from 'vitest';

import { ShellRun } from '../../../src/cli/operations/shell-run.ts';
import type { Client, Request } from '../../../src/core/client/index.ts';
import { OmnikvError, UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import { ScanCheck } from '../../../src/features/transfer/cli/skipped-keys.ts';
import { memoryOutput } from '../../support/memory-output.ts';

/** Each get waits until the client is closed, and each put has an unknown outcome. */
function shellOf(deleted: (readonly string[])[]) {
  const memory = memoryOutput();
  const open = (): Promise<Client> => {
    let close = (): void => undefined;
    const client = {
      send: (request: Request) => {
        if (request.kind === 'get') {
          return new Promise((_, reject) => {
            close = () => reject(new OmnikvError('OMNIKV_SHUTTING_DOWN', 'closed'));
          });
        }
        if (request.kind !== 'delete') return Promise.reject(new UnknownOutcomeError('late'));
        deleted.push(request.keys);
        return Promise.resolve({ kind: 'deleted', count: 1 });
      },
      close: () => close(),
    };
    return Promise.resolve(client as unknown as Client);
  };
  const explain = (error: OmnikvError) => Promise.resolve(error);
  const shell = new ShellRun({
    output: memory.output,
    deadlineMs: 1_000,
    isTyped: true,
    open,
    explain,
    newScanCheck: (output) => new ScanCheck(output),
  });
  return { shell, memory };
}

it('Ctrl-C also cancels the rest of the line', async () => {
  const deleted: (readonly string[])[] = [];
  const { shell } = shellOf(deleted);
  const line = shell.line('get a; del b', 1);
  await new Promise((resolve) => setImmediate(resolve));
  shell.giveUp();
  expect(await line).toBe(true);
  expect(deleted).toEqual([]);
  await shell.line('del b', 2);
  expect(deleted).toEqual([['b']]);
});

it('statements after a write of unknown outcome are not run, because they could overtake it', async () => {
  const deleted: (readonly string[])[] = [];
  const { shell, memory } = shellOf(deleted);
  await shell.line('put a 1; del a', 1);
  expect(deleted).toEqual([]);
  expect(memory.stderr()).toContain('the rest of the line was not run');
});
