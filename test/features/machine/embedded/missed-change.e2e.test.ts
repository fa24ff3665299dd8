/** Nodes of `replicate` that restart after a change of members which they, or the others, have missed. */

import { describe, expect, it } from 'vitest';

import { until } from '../../../support/until.ts';
import { all, closeAll, testNodes, withCode } from './nodes.ts';

/** Stops node 3, and then replaces the members twice, so that the last ones have never met nodes 1 and 2. Node 9 only begins to join. */
async function turnOver(kept: readonly number[]) {
  const { start, startThree } = testNodes();
  const first = await startThree('a');
  await first[2].submit('before');
  await closeAll([first[2], await start('a', 9, { ids: [1, 9] })]);
  const second = await Promise.all([4, 5].map((id) => start('a', id, { ids: [1, id] })));
  await first[0].reconfigure([...kept, 4, 5]);
  await closeAll(first);
  const last = await Promise.all([6, 7].map((id) => start('a', id, { ids: [4, id] })));
  await second[0]!.reconfigure([...kept, 6, 7]);
  await closeAll(second);
  await last[0]!.handOver(7);
  await last[0]!.submit('after');
  return { start, last };
}

describe('a node that was down while all members that it knows were replaced (F15)', () => {
  it('serves again if it is still a member, with the address of one follower', async () => {
    const { start, last } = await turnOver([3]);
    const three = await start('a', 3, { ids: [3, 6] });
    await last[1]!.close();
    await three.submit('with its vote');
    expect(await three.read(all)).toEqual(['before', 'after', 'with its vote']);
  });

  it('is told that it was removed, even by a follower that lacks its address', async () => {
    const { start } = await turnOver([]);
    await expect(start('a', 3, { ids: [3, 6] })).rejects.toMatchObject(
      withCode('OMNIKV_NODE_REMOVED', 'the members are 6, 7'),
    );
  });

  it('catches up and can be added if it was still joining', async () => {
    const { start } = await turnOver([]);
    const nine = await start('a', 9, { ids: [6, 9] });
    await nine.reconfigure([6, 7, 9]);
    expect(await nine.read(all)).toEqual(['before', 'after']);
  });
});

it('a removed node that restarts passes the change on to a next member that has missed it (F15)', async () => {
  const { start } = testNodes();
  // The leader counts a learner as present for two election timeouts after its last request.
  const one = await start('a', 1, { ids: [1], electionTimeoutMs: 60_000 });
  await one.submit('before');
  const two = await start('a', 2, { ids: [1, 2] });
  await two.close();
  const change = one.reconfigure([2]).catch(() => undefined);
  await until(() => one.members.join() === '2', 'the change is decided');
  await Promise.all([one.close(), change]);

  const removed = withCode('OMNIKV_NODE_REMOVED', 'the members are 2');
  await expect(start('a', 1, { ids: [1, 2], deadlineMs: 50 })).rejects.toMatchObject(removed);
  const [next] = await Promise.all([
    start('a', 2, { ids: [1, 2] }),
    expect(start('a', 1, { ids: [1, 2] })).rejects.toMatchObject(removed),
  ]);
  expect(await next.read(all)).toEqual(['before']);
});
