/** These seeds have their own file, so that they run on another core than those of seeds.test.ts. */

import {
  FIRST_ARCHIVE_SEED,
  FIRST_ARCHIVER_SEED,
  FIRST_CACHE_SEED,
  FIRST_FLUSH_SEED,
  FIRST_OUTAGE_SEED,
  FIRST_PARTS_SEED,
  FIRST_PREFERENCE_SEED,
  FIRST_READER_SEED,
  FIRST_REPLACEMENT_SEED,
  FIRST_SLOW_DISK_SEED,
  FIRST_SLOW_LINK_SEED,
  FIRST_SUSPENSION_SEED,
  FIRST_SWAP_SEED,
} from '../../../src/core/tools/simulator/base/plan.js';
import { sweep } from '../../support/sweep.js';
import { describeSeeds } from './seeds.js';

describeSeeds(Number(FIRST_SLOW_DISK_SEED), sweep({ part: 3, whole: 50 }));
describeSeeds(Number(FIRST_OUTAGE_SEED), sweep({ part: 2, whole: 150 }));
describeSeeds(Number(FIRST_PARTS_SEED), sweep({ part: 1, whole: 100 }));
describeSeeds(Number(FIRST_ARCHIVE_SEED), sweep({ part: 1, whole: 50 }));
describeSeeds(Number(FIRST_SLOW_LINK_SEED), sweep({ part: 1, whole: 60 }));
describeSeeds(Number(FIRST_REPLACEMENT_SEED), sweep({ part: 1, whole: 50 }));
describeSeeds(Number(FIRST_SWAP_SEED), sweep({ part: 2, whole: 50 }));
describeSeeds(Number(FIRST_FLUSH_SEED), sweep({ part: 1, whole: 50 }));
describeSeeds(Number(FIRST_READER_SEED), sweep({ part: 3, whole: 100 }));
describeSeeds(Number(FIRST_PREFERENCE_SEED), sweep({ part: 1, whole: 50 }));
describeSeeds(Number(FIRST_ARCHIVER_SEED), sweep({ part: 1, whole: 50 }));
describeSeeds(Number(FIRST_SUSPENSION_SEED), sweep({ part: 1, whole: 75 }));
describeSeeds(Number(FIRST_CACHE_SEED), sweep({ part: 1, whole: 50 }));
