/**
 * The entry point of `omnikv/testing`: a real cluster for tests, with fault injection.
 *
 * The API uses only plain functions and promises, so it works with any test runner.
 */

export { startCluster, type StartClusterOptions } from './start-cluster.js';
export type { ChaosOptions, FaultOptions, TestCluster, WaitTarget } from './test-cluster.js';
