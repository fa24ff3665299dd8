/** Seeds that draw their own features, as those of `omnikv simulate` do. */

import { sweep } from '../../support/sweep.ts';
import { describeSeeds } from './seeds.ts';

describeSeeds({ count: sweep({ part: 14, whole: 1_500 }) });
