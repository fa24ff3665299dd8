import { sweep } from '../../support/sweep.js';
import { describeSeeds } from './seeds.js';

describeSeeds(1, sweep({ part: 20, whole: 1_000 }));
