/**
 * The entry point of `omnikv/testing`: a real cluster for tests, with fault injection, a
 * simulator for replicated state machines, and the tests for a user's own `Storage`.
 *
 * The API uses only plain functions and promises, so it works with any test runner.
 */

import { requireNode } from '../../io/platform/node/node-version.js';

export {
  simulate,
  type SeededRandom,
  type SimulateOptions,
  type SimulationSummary,
} from './simulate-machine.js';
export { SimulationError, type SimulationFinding } from './simulation-error.js';
export { startCluster, type StartClusterOptions } from './start-cluster.js';
export type { StorageContractOptions } from './storage/checked-storage.js';
export { storageContract, type StorageTest } from './storage/storage-contract.js';
export type {
  ChaosOptions,
  FaultOptions,
  SlowDiskOptions,
  TestCluster,
  WaitTarget,
} from './test-cluster.js';

requireNode();
