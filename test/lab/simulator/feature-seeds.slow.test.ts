/** Each feature runs with only what it needs, so that no other feature can hide its faults. */

import * as marks from '../../../src/lab/simulator/base/marks.ts';
import type { Feature, Mark } from '../../../src/lab/simulator/index.ts';
import { sweep } from '../../support/sweep.ts';
import { describeSeeds } from './seeds.ts';

const RANGES: readonly (readonly [Feature[], whole: number, readonly Mark[]])[] = [
  [['old-log'], 100, ['level raised in a cluster with data']],
  [['redis'], 200, marks.REDIS_MARKS],
  [['redis', 'parts'], 50, marks.PART_MARKS],
  [['replacements'], 50, marks.REPLACEMENT_MARKS],
  [['swaps', 'coordination'], 50, marks.REPLACEMENT_MARKS],
  [['caches'], 50, ['key evicted by a command', 'key evicted by the leader']],
  [['flushes'], 50, marks.FLUSH_MARKS],
  [['readers'], 100, marks.READER_MARKS],
  [['slow-disks'], 50, marks.SLOW_DISK_MARKS],
  [['slow-links'], 50, marks.SLOW_LINK_MARKS],
  [['outages'], 75, marks.OUTAGE_MARKS],
  [['suspensions'], 75, marks.SUSPENSION_MARKS],
  [['preference'], 50, marks.PREFERENCE_MARKS],
  [['archive'], 50, marks.ARCHIVE_MARKS],
  [['archive', 'archiver'], 50, marks.ARCHIVER_MARKS],
  [['restored-copies'], 100, marks.COPY_MARKS],
];

RANGES.forEach(([features, whole, wanted], at) => {
  // Equal seeds would give every feature the same cluster and the same faults.
  const first = 1_000 * (at + 1);
  describeSeeds({ features, first, count: sweep({ part: 1, whole }), marks: wanted });
});
