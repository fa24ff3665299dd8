import { sweep } from '../support/sweep.js';
import { describeSeeds } from './seeds.js';

describeSeeds(1, sweep({ part: 5, ci: 100, whole: 1_000 }));
