/** Seeds that draw their own features, as those of `omnikv simulate` do. */

import { sweep } from '../../support/sweep.js';
import { describeSeeds } from './seeds.js';

describeSeeds({ count: sweep({ part: 14, whole: 1_500 }) });
