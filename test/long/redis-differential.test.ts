/** Runs the comparisons with a real Redis at the size of a whole sweep. */

import '../keyspace/differential.system.test.js';
import '../redis/differential.system.test.js';
