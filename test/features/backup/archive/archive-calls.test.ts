import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';

import { LOG_PAGE_BYTES, LOG_PAGES_IN_FLIGHT } from '../../../../src/core/base/limits.ts';
import { packEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import { readLogPages } from '../../../../src/features/backup/archive/archive-calls.ts';

it('reads entries of changing sizes in order, with several pages in flight, up to a gap', async () => {
  const sizes = Array.from({ length: 70 }, (_, idx) => idx + (idx % 30 < 20 ? 40_000 : 200_000));
  const gapIdx = 60;
  let [inFlight, mostInFlight] = [0, 0];
  const send: Parameters<typeof readLogPages>[0] = async ({ fromIdx, toIdx }) => {
    mostInFlight = Math.max(mostInFlight, ++inFlight);
    await nextTurn();
    inFlight -= 1;
    let sum = 0;
    const asked = sizes.slice(fromIdx, fromIdx > gapIdx ? toIdx : Math.min(toIdx, gapIdx));
    const page = asked.filter((size) => (sum += size) <= LOG_PAGE_BYTES);
    const entries = packEntries(page.map((size) => new Uint8Array(size)));
    return { kind: 'decidedLog', compactedIdx: 0, decidedIdx: 70, wallMs: 0, entries };
  };
  const read: number[] = [];
  for await (const entries of readLogPages(send, { fromIdx: 3, toIdx: 70 })) {
    read.push(...entries.map(({ length }) => length));
  }
  expect(read).toEqual(sizes.slice(3, gapIdx));
  expect(mostInFlight).toBe(LOG_PAGES_IN_FLIGHT);
});
