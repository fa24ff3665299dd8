import { FIRST_REDIS_SEED } from '../../../src/core/tools/simulator/base/plan.js';
import { sweep } from '../../support/sweep.js';
import { describeSeeds } from './seeds.js';

describeSeeds(1, sweep({ part: 20, whole: 1_000 }));
describeSeeds(Number(FIRST_REDIS_SEED), sweep({ part: 3, whole: 300 }));
