/** The server of `omnikv dev`: a test cluster whose Redis gateway runs in the calling process. */

export { CHAOS_NODES } from './dev-directory.ts';
export { withDevServer, type DevServer } from './dev-server.ts';
export { forgetOtherClusters, otherRedisVariables, variablesOf } from './environment.ts';
