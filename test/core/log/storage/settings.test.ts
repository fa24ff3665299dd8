import { expect, it } from 'vitest';

import {
  PersistentStorageConfig,
  resolveLogOptions,
} from '../../../../src/core/log/storage/format/persistent-storage-config.ts';

it.each([true, 'Always', 'yes', 1, false])(
  'syncs if a JavaScript program sets sync to %j',
  (sync) => {
    expect(resolveLogOptions({ sync: sync as 'always' }).sync).toBe('always');
  },
);

it('keeps every setting that the builder is given', () => {
  const settings = {
    path: 'log',
    logOptions: { sync: 'never' },
    tailCacheBytes: 5,
    lockText: 'me',
  } as const;
  expect(new PersistentStorageConfig(settings)).toMatchObject(settings);
});
