/**
 * Errors that are not instances of our classes: those from another realm, as file system errors are
 * under Jest, and those from another copy of the package.
 */

import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';

import { PersistentStorage, type EntryCodec } from '../../../src/index.ts';
import { systemError } from '../../../src/core/base/system-error.ts';
import { testDirectory } from '../../support/temporary-directory.ts';

function foreignError(message: string, code: string): Error {
  const error = runInNewContext('new Error(message)', { message }) as Error;
  expect(error).not.toBeInstanceOf(Error);
  return Object.assign(error, { code });
}

describe('an error that is not an instance of our classes', () => {
  it('gets the matching advice if it comes from the file system', () => {
    const full = systemError(foreignError('no space left', 'ENOSPC'), 'writing');
    expect(full).toMatchObject({ code: 'OMNIKV_IO', message: 'writing: no space left' });
    expect(full.suggestions.join()).toContain('Free space');
    const tooMany = systemError(foreignError('too many open files', 'EMFILE'));
    expect(tooMany.code).toBe('OMNIKV_PROCESS_LIMIT');
  });

  it('keeps its id if it comes from another copy of the package', async () => {
    const directory = testDirectory();
    const refusal = foreignError('an entry has a name', 'OMNIKV_INVALID_ENTRY');
    const codec: EntryCodec<string> = {
      encode() {
        throw refusal;
      },
      decode: () => '',
    };
    const storage = await PersistentStorage.create({ path: join(directory, 'log'), codec });
    try {
      const submit = () => storage.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: ['a'] }]);
      expect(submit).toThrow(refusal);
    } finally {
      await storage.close();
    }
  });
});
