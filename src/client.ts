/** The entry point of `omnikv/client`. */

import { requireNode } from './core/base/platform/node/node-version.ts';

export { connect, type ConnectOptions } from './core/api/connect.ts';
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
