/** Redis reads that reach the leader without a gateway. */

import { expect, test } from 'vitest';

import type { Client, SendOptions } from '../../../../src/core/client/index.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import {
  beginResults,
  endResults,
  writeResult,
} from '../../../../src/features/redis/engine/batch/results.ts';
import { clusterExchange } from '../../../../src/features/redis/key-readers/index.ts';

function resultsOf(reply: string): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(64));
  beginResults(writer, 0);
  writeResult(writer, { kind: 'reply', reply });
  endResults(writer, 'none');
  return writer.finish();
}

test('G13: a long read allows for the silence that the leader has announced', async () => {
  const longReads: SendOptions[] = [];
  const send = async ({ isShort }: { isShort?: true }, options: SendOptions) => {
    if (isShort) return { bytes: new Uint8Array(0), nextId: 0, busyMs: 5_000 };
    longReads.push(options);
    return { bytes: resultsOf('*1\r\n$3\r\nkey\r\n'), nextId: 0 };
  };
  const options = { deadlineMs: 2_000, attemptMs: 1_000 };
  const exchange = clusterExchange({ send } as unknown as Client, options);

  expect(await exchange(0, [['KEYS', '*']])).toEqual([['key']]);
  expect(longReads).toEqual([{ deadlineMs: 7_000, attemptMs: 6_000, busyMs: 5_000 }]);
});
