/**
 * `omnikv/client`: the store for programs.
 */

export { connect } from './connect.js';
export type {
  CallOptions,
  ConnectOptions,
  Entry,
  Kv,
  KvValue,
  PutOptions,
  ReadOptions,
  ScanOptions,
  Space,
  Written,
} from '../client/kv/kv.js';
export { ConditionFailedError } from '../client/kv/program-error.js';
export type {
  InputOf,
  OutputOf,
  SchemaIssue,
  SchemaResult,
  StandardSchema,
} from '../client/kv/standard-schema.js';
export {
  OmnikvError,
  UnknownOutcomeError,
  type ErrorId,
  type ExitStatus,
  type OmnikvErrorOptions,
  type UnknownOutcomeErrorOptions,
} from '../errors.js';
