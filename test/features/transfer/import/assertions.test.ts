import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { AssertionCounter } from '../../../../src/core/base/assert.ts';
import type { ImportData } from '../../../../src/features/transfer/import/import-data.ts';
import { KeyDraft } from '../../../../src/features/transfer/import/key-draft.ts';
import { ReplacementClient } from '../../../../src/features/transfer/import/replacement-client.ts';
import type { KeyPiece } from '../../../../src/features/redis/key-readers/index.ts';
import { localClient } from '../../redis/key-readers/local-client.ts';
import { largeList, LocalImport } from './local-import.ts';

function small(key: string): KeyPiece {
  const content = { type: 'string', value: 'new' } as const;
  return { db: 0, key, part: 0, isLast: true, ttlMs: undefined, content };
}

describe('after a failed assertion', () => {
  it('an import stores no further key, and removes its draft (G52)', async () => {
    const local = new LocalImport();
    local.redis.run('SET', 'large', 'old');
    const losesPiece = vi.spyOn(KeyDraft.prototype, 'add').mockResolvedValueOnce();
    onTestFinished(() => losesPiece.mockRestore());
    const pieces = [small('before'), ...largeList('large'), small('after')];
    await expect(local.write(pieces)).rejects.toMatchObject({ rule: 'G52' });
    expect(local.number('DBSIZE')).toBe(2);
    expect(local.redis.run('GET', 'large')).toContain('old');
    expect(local.number('EXISTS', 'after')).toBe(0);
  });

  it('a replacement exchanges nothing (G48)', async () => {
    const { redis } = new LocalImport();
    redis.run('SET', 'app:a', 'old');
    const replacements = new ReplacementClient(localClient(redis), 1_000);
    const selection = { databases: [0], prefix: 'app:', isNativeOnly: false };
    const { signal } = new AbortController();
    const data = {
      scope: selection,
      libraries: [],
      skippedKeys: () => [],
      read: () => [[small('app:a'), small('outside')]],
    } as unknown as ImportData;
    await replacements.begin('id', { command: '', selection }, signal);
    onTestFinished(() => replacements.end('id', 'staging').then(() => undefined));
    await expect(replacements.stage('id', data, signal)).rejects.toMatchObject({ rule: 'G48' });
    await expect(replacements.exchange('id', selection)).rejects.toMatchObject({ rule: 'G48' });
    expect(redis.run('GET', 'app:a')).toContain('old');
  });
});

it('a source that lacks a part of a key gets an error, and no assertion fails', async () => {
  const [local, assertions] = [new LocalImport(), new AssertionCounter()];
  await expect(local.write(largeList('k').toSpliced(10, 1))).rejects.toMatchObject({
    code: 'OMNIKV_INVALID_VALUE',
    message: expect.stringContaining('the source lacks its part 10') as string,
  });
  expect(local.number('DBSIZE')).toBe(0);
  expect(assertions.count).toBe(0);
});
