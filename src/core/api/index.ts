/** The entry point of `omnikv/client`. */

import { requireNode } from '../base/platform/node/node-version.ts';

export { connect, type ConnectOptions } from './connect.ts';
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
} from '../client/kv/kv.ts';
export type {
  InputOf,
  OutputOf,
  SchemaIssue,
  SchemaResult,
  StandardSchema,
} from '../client/kv/standard-schema.ts';
export type {
  CallOptions,
  Change,
  DeleteOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  StateChange,
  Written,
} from '../client/options.ts';
export { ConditionFailedError } from '../client/results.ts';
export {
  OmnikvError,
  UnknownOutcomeError,
  type ErrorId,
  type ExitStatus,
  type OmnikvErrorOptions,
  type UnknownOutcomeErrorOptions,
} from '../base/errors.ts';

requireNode();
