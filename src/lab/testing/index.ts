/**
 * The entry point of `omnikv/testing`: a real cluster for tests, with fault injection, a
 * simulator for replicated state machines, and the tests for a user's own `Storage`.
 *
 * The API uses only plain functions and promises, so it works with any test runner.
 */

import { requireNode } from '../../core/base/platform/node/node-version.ts';

export {
  simulate,
  type SeededRandom,
  type SimulateOptions,
  type SimulationSummary,
} from './simulate-machine.ts';
export { SimulationError, type SimulationFinding } from './simulation-error.ts';
export { startCluster, type StartClusterOptions } from './start-cluster.ts';
export type { StorageContractOptions } from './storage/checked-storage.ts';
export { storageContract, type StorageTest } from './storage/storage-contract.ts';
export type {
  ChaosOptions,
  FaultOptions,
  SlowDiskOptions,
  TestCluster,
  WaitTarget,
} from './test-cluster.ts';

requireNode();
