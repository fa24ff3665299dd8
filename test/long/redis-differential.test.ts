/** Runs the comparisons with a real Redis at the size of a whole sweep. */

import '../logic/redis-commands/differential.system.test.js';
import '../services/redis-gateway/differential.system.test.js';
