import { expect, it } from 'vitest';

import { StateKeys } from '../../../../src/features/transfer/import/index.ts';
import type { StateSource } from '../../../../src/features/backup/snapshots/index.ts';
import {
  heedsOmissionsByDatabase,
  listsEachDatabase,
  placesTheFlushOrDoubts,
  proposesOnlyWhatIsKnown,
  recognisesTheOtherSource,
  replaysEveryEntryOrFails,
  saysWhatIsGone,
} from './node-scenarios.ts';

it('the nodes and the archive recognise the undos of each other (Y57)', recognisesTheOtherSource);
it(
  'proposes a flush only if the records together cover all that followed it (Y58)',
  proposesOnlyWhatIsKnown,
);
it(
  'joins the logs of several nodes, and never stops before the flush (Y59)',
  replaysEveryEntryOrFails,
);
it(
  'finds a flush after an interrupted undo despite a gap, or says that it cannot know',
  placesTheFlushOrDoubts,
);
it(
  'doubts a flush only if a later one of its own database may have been omitted (Y58)',
  heedsOmissionsByDatabase,
);
it("lists each database's latest and largest flush beside the last ten", listsEachDatabase);
it('says what the nodes have dropped or forgotten', saysWhatIsGone);

it('counts a TTL that had not started from the time of the flush', async () => {
  const pieces = [1_000, 9_000].map((ttlMs) => ({
    key: `ttl ${ttlMs}`,
    isContinued: false,
    expiry: -ttlMs,
    content: 'value',
  }));
  const state: StateSource = {
    snapshotIdx: 1,
    parts: () => [1, 2].map((db) => ({ kind: 'redisKeys', db, pieces })),
    close: () => undefined,
  };
  const items = [];
  for await (const run of new StateKeys(state, 55_000, { timeMs: 50_000, databases: [1] }).read())
    items.push(...run);
  expect(items).toMatchObject([{ key: 'ttl 9000', expiresAtMs: 59_000 }]);
});
