/**
 * The library: replicated state machines, and the replicated log with its storages and its
 * configuration. The key-value client is in `omnikv/client`, which loads less code.
 *
 * Anything that this file does not export is internal and may change in any version.
 */

export { connect } from './api/main-connect.js';
export type { Kv } from './client/kv/kv.js';
export type { Client, Value } from './compat/client-types.js';
export type { LegacyMessage, Message, MessageBody } from './compat/messages.js';
export type { OmniPaxosStatus } from './compat/protocol-status.js';
export type { BuildOptions } from './config/omnipaxos-config.js';
export type { OmniPaxosConfigOptions } from './config/config-options.js';
export { issueCredentials } from './embedded/issue-credentials.js';
export { replicate } from './embedded/replicate.js';
export type { NodeLogger, ReplicatedNode, ReplicateOptions } from './embedded/replicated-node.js';
export type { CallOptions } from './client/options.js';
export { defineMachine, type ApplyContext, type Machine } from './machine/machine.js';
export { OmniPaxos, OmniPaxosConfig } from './library/omnipaxos.js';
export {
  describeError,
  ERROR_IDS,
  EXIT,
  isErrorId,
  OmnikvError,
  UnknownOutcomeError,
  type ErrorEntry,
  type ErrorId,
  type ExitStatus,
  type OmnikvErrorOptions,
  type UnknownOutcomeErrorOptions,
} from './errors.js';
export type { Configuration, FlexibleQuorum, Membership } from './membership.js';
export { encodeMessage, MessageReader } from './library/message-stream.js';
export { PersistentStorage } from './library/library.js';
export type {
  Ballot,
  ConfigurationId,
  LogIndex,
  Pid,
  StoragePosition,
} from './omnipaxos/model/ballot.js';
export type {
  Accepted,
  AcceptDecide,
  AcceptSync,
  Decide,
  DecidedEntries,
  DecidedRequest,
  HandOver,
  HeartbeatReply,
  HeartbeatRequest,
  LeaderProgress,
  LogSlice,
  NotAccepted,
  Prepare,
  PrepareRequest,
  PromiseMessage,
  ProposalForward,
  ReadConfirmation,
  ReadRequest,
  SnapshotInfo,
  SnapshotOffer,
} from './omnipaxos/model/messages.js';
export type {
  ElectionStatus,
  LogRead,
  OmniPaxosOptions,
  ParticipantStatus,
  ProtocolEvent,
  ReadFailure,
  ReadOutcome,
} from './omnipaxos/omnipaxos.js';
export type { NextMembers } from './omnipaxos/reconfiguration.js';
export type { StopSign, StopSigns } from './omnipaxos/model/stop-sign.js';
export type {
  FlushOutcome,
  ReportedState as StoredState,
  Storage,
  Sharing,
  StorageBatch,
  StorageOperation,
} from './omnipaxos/model/storage-port.js';
export {
  bytesCodec,
  jsonCodec,
  LogOptions,
  MemoryStorage,
  PersistentStorageConfig,
  type DirectoryIdentity,
  type EntryCodec,
  type LogOptionFields,
  type MemoryStorageOptions,
  type OpenedStorage,
  type PersistentStorageSettings,
  type SavedSnapshot,
  type StorageIdentity,
} from './storage/index.js';
