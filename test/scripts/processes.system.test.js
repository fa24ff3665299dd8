import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { processesOf } from '../../scripts/support/processes.js';

async function startWith(word) {
  const child = execa('sh', ['-c', 'echo; read line', word], { reject: false });
  onTestFinished(() => void child.kill());
  await once(child.stdout, 'data');
  return child.pid;
}

it('finds the processes that name a path or a file below it, and no similar path', async () => {
  const path = `/${randomUUID()}/lab (ö)`;
  const words = [path, `${path}/data`, `${path}2`, `/other${path}`];
  const osPids = await Promise.all(words.map(startWith));
  expect(new Set(processesOf(path).map(({ osPid }) => osPid))).toEqual(new Set(osPids.slice(0, 2)));
});

it.each(['', '/', 'node'])('rejects "%s", which would match unrelated processes', (path) => {
  expect(() => processesOf(path)).toThrow('could match');
});
