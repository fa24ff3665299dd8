import { describe, it } from 'vitest';

import * as scenarios from './field-expiry-scenarios.ts';

describe('a field with a TTL', () => {
  it('keeps its deadline in every copy of its hash', scenarios.keepsItsDeadlineInEveryCopy);
  it(
    'is gone for a write that precedes the clock entry',
    scenarios.isGoneForAWriteBeforeTheClockEntry,
  );
  it(
    'ends with many others at once, whose space is freed later',
    scenarios.endsWithManyOthersAtOnce,
  );
  it('stays ended in a snapshot, and ends no later field', scenarios.staysEndedInASnapshot);
  it(
    'gets the same deadline if a clock entry is applied in slices',
    scenarios.startsInSlicesAsAtOnce,
  );
  it(
    'hides its field on time, even while thousands of expired hashes await their removal',
    scenarios.isNotReadLateBehindABacklog,
  );
  it('counts under the quota', scenarios.countsUnderTheQuota);
});
