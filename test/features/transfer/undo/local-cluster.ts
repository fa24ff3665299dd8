/** A client of a `LocalRedis`, for tests of an undo that need no faults. */

import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { BatchReader } from '../../../../src/features/redis/engine/batch/batch.ts';
import {
  beginResults,
  endResults,
  writeResult,
} from '../../../../src/features/redis/engine/batch/results.ts';
import { packEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import { Client, type Request } from '../../../../src/core/client/client.ts';
import type { LocalRedis } from '../../redis/engine/local-redis.ts';

/** Answers one unit of each batch. `log` has the entries that the nodes still hold, by index. */
export function clientOf(redis: LocalRedis, log: readonly (Uint8Array | undefined)[] = []): Client {
  const answer = (request: Request): unknown => {
    if (request.kind === 'logPage')
      return { entries: packEntries([log[request.fromIdx] ?? []].flat()) };
    if (!('batch' in request)) throw new Error(`unexpected request ${request.kind}`);
    const unit = new BatchReader(request.batch).next()!;
    const { results } = request.kind === 'redis' ? redis.round([unit])[0]! : redis.read(unit);
    const writer = new ByteWriter(new Uint8Array(64 * 1_024));
    beginResults(writer, redis.index);
    writeResult(writer, results[0]!);
    endResults(writer, 'none');
    const bytes = writer.finish();
    return { results: bytes, bytes, nextId: 0 };
  };
  return new Client({
    send: (request, _options, settle) => settle.resolve(answer(request) as never),
    close: () => undefined,
  });
}
