import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { keyOf } from '../../../../src/features/backup/cli/key-file-flag.ts';
import {
  createKeyFile,
  openInput,
  writeFileAt,
} from '../../../../src/features/backup/object-store/index.ts';
import { chunksOf, readAll } from '../../../../src/features/backup/object-store/store.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { KEY_STORIES } from './key-stories.ts';

it.each(Object.entries(KEY_STORIES))('%s', (_, story) => story());

it('warns of a source that is not encrypted although a key was given', async () => {
  const root = testDirectory();
  await createKeyFile(join(root, 'key'));
  const warnings: string[] = [];
  const warn = (text: string): void => void warnings.push(text);
  const key = await keyOf({ 'key-file': join(root, 'key') }, { warn });
  writeFileSync(join(root, 'plain'), 'data');
  await writeFileAt(join(root, 'sealed'), chunksOf(Buffer.from('data')), { key, isBinary: true });
  for (const name of ['sealed', 'plain']) {
    const input = await openInput(join(root, name), { key, hint: '' });
    expect(String(await readAll(input))).toBe('data');
    input.close();
  }
  expect(warnings).toEqual([expect.stringContaining('plain" is not encrypted')]);
});
