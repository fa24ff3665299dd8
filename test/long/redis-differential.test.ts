import { differentialTests } from '../redis/differential.js';

differentialTests(100_000);
