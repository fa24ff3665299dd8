import { once } from 'node:events';
import { execa } from 'execa';
import { expect, it } from 'vitest';

import { inRoot } from '../../scripts/build/files.js';

const SCRIPT = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { execa } from 'execa';
  import { withCleanup } from './scripts/support/omnikv.js';

  const remove = () => sleep(100).then(() => console.log('removed'));
  await withCleanup({ remove }, async () => {
    const child = execa('sleep', ['600']);
    console.log('working');
    await child;
  });`;

it.each(['SIGINT', 'SIGTERM', 'SIGHUP'])(
  'a script removes its sandbox after %s, also while it runs a program',
  async (signal) => {
    const words = ['--input-type=module', '--eval', SCRIPT];
    const script = execa(process.execPath, words, { cwd: inRoot(), reject: false });
    await once(script.stdout, 'data');
    process.kill(script.pid, signal);
    expect(await script).toMatchObject({ stdout: 'working\nremoved', exitCode: 130 });
  },
);
