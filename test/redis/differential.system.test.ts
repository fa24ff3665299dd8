import { differentialTests } from './differential.js';

differentialTests(6_000);
