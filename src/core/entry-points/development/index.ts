/** The server of `omnikv dev`: a test cluster whose Redis gateway runs in the calling process. */

export { CHAOS_NODES } from './dev-directory.js';
export { withDevServer, type DevServer } from './dev-server.js';
export { forgetOtherClusters, otherRedisVariables, variablesOf } from './environment.js';
