/** The entry point of `omnikv/client`. */

import { requireNode } from './core/base/platform/node/node-version.ts';
import { openKv } from './core/api/connect.ts';
import type { DirectoryOptions, Kv } from './core/client/kv/kv.ts';
import { CLIENT_FEATURES } from './features/client.ts';

export type {
  Committed,
  DirectoryOptions,
  Entries,
  Entry,
  FailedStep,
  Kv,
  KvReadOptions,
  KvScanOptions,
  KvValue,
  Lock,
  LockOptions,
  Space,
  Transaction,
  TransactionError,
  Watch,
  WatchOptions,
  Writes,
} from './core/client/kv/kv.ts';
export type {
  InputOf,
  OutputOf,
  SchemaIssue,
  SchemaResult,
  StandardSchema,
} from './core/client/kv/standard-schema.ts';
export type {
  CallOptions,
  Change,
  DeleteOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  StateChange,
  Written,
} from './core/client/options.ts';
export { ConditionFailedError } from './core/client/results.ts';
export {
  OmnikvError,
  UnknownOutcomeError,
  type ErrorId,
  type ExitStatus,
  type OmnikvErrorOptions,
  type UnknownOutcomeErrorOptions,
} from './core/base/errors.ts';

requireNode();

/** Where `connect` finds the cluster, and the defaults for the calls of its handle. */
export type ConnectOptions = DirectoryOptions;

/**
 * Returns a handle on the cluster that `url` or `dir` names, or else `OMNIKV_URL` or `OMNIKV_DIR`,
 * or else the one in or above the working directory. A string is short for `{ url }`.
 *
 * The handle connects on its first call and reconnects automatically, so the nodes need not be
 * running yet. Rejects with OMNIKV_NOT_A_CLUSTER if no cluster is found.
 */
export function connect(options: ConnectOptions | string = {}): Promise<Kv> {
  return openKv(typeof options === 'string' ? { url: options } : options, CLIENT_FEATURES);
}
