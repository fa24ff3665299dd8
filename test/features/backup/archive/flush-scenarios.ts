/** What `omnikv undo` needs of an archive that is behind its cluster. The bug bank uses this too. */

import assert from 'node:assert/strict';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { ClientRequestBody } from '../../../../src/core/store/wire/client-messages.ts';
import type { Client } from '../../../../src/core/client/index.ts';
import { indexAfterLastFlush } from '../../../../src/features/backup/archive/recent-flushes.ts';
import { RedisWorld } from '../../redis/replica/redis-world.ts';

export async function waitsOnlyForFlushes(): Promise<void> {
  const world = new RedisWorld();
  const write = (line: string): number => {
    world.write(line);
    return world.leader.stateMachine.appliedIdx;
  };
  const [fromIdx, flushedIdx, toIdx] = [write('SET a 1'), write('FLUSHALL'), write('SET b 1')];
  const needed = (from: number, send: (body: ClientRequestBody) => Promise<unknown>) =>
    indexAfterLastFlush({ send } as Client, { fromIdx: from, toIdx }, new AbortController().signal);
  const ask = (body: ClientRequestBody) =>
    Promise.resolve(world.answer(world.leader, world.leader.ask(body)));
  assert.equal(await needed(fromIdx, ask), flushedIdx);
  assert.equal(await needed(flushedIdx, ask), flushedIdx);
  const fail = () => Promise.reject(new OmnikvError('OMNIKV_TIMEOUT', 'no answer'));
  assert.equal(await needed(flushedIdx, fail), toIdx);
}
