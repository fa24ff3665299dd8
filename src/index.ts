/**
 * The library: replicated state machines, and the replicated log with its storages and its
 * configuration. The key-value client is in `omnikv/client`, which loads less code.
 *
 * Anything that this file does not export is internal and may change in any version.
 */

import { requireNode } from './core/base/platform/node/node-version.ts';

export { connect } from './client.ts';
export type { Kv } from './core/client/kv/kv.ts';
export type { Message, MessageBody } from './core/log/omnipaxos/model/messages.ts';
export type { OmniPaxosStatus } from './core/log/omnipaxos/omnipaxos.ts';
export type { OmniPaxosConfigOptions } from './core/log/config/config-options.ts';
export { issueCredentials } from './features/machine/embedded/issue-credentials.ts';
export { replicate, statusOf } from './features/machine/replicate.ts';
export type {
  BackupReport,
  CommandNode,
  MemberStatus,
  NodeStatus,
  AppliedCommand,
  AppliedOptions,
  ClusterStatus,
  QueryContext,
  StatusOptions,
  ReplicatedNode,
  ReplicateOptions,
  Truthy,
} from './features/machine/embedded/replicated-node.ts';
export type { NodeLogger } from './core/log/library/server-log.ts';
export type { CallOptions } from './core/client/options.ts';
export {
  defineCommandMachine,
  type CommandMachine,
  type CommandOf,
  type Handlers,
  type ResultOf,
} from './features/machine/state/command-machine.ts';
export {
  defineMachine,
  type ApplyContext,
  type ErrorClass,
  type Machine,
} from './features/machine/state/machine.ts';
export {
  OmniPaxos,
  type BuildOptions,
  type NamedOmniPaxos,
  type ServerOptions,
} from './core/log/library/omnipaxos.ts';
export { OmniPaxosConfig } from './omnipaxos-config.ts';
export type { RescueOptions } from './core/log/library/rescue.ts';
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
} from './core/base/errors.ts';
export type { Configuration, FlexibleQuorum, Membership } from './core/base/membership.ts';
export { encodeMessage, MessageReader } from './core/log/library/message-stream.ts';
export type { Decided, TakeOptions } from './core/log/library/decided-cursor.ts';
export type { SnapshotOptions } from './core/log/library/named/auto-snapshots.ts';
export type {
  ClusterMessage,
  ControlMessage,
  Hello,
  HelloReply,
  ServerReport,
  SnapshotChunk,
  SnapshotRequest,
} from './core/log/library/named/control-messages.ts';
export type { ClusterOptions } from './core/log/library/named/named-server.ts';
export { isStopSign, withStopSigns } from './core/log/library/stop-sign-codec.ts';
export { PersistentStorage } from './core/log/library/library.ts';
export type {
  Ballot,
  ConfigurationId,
  LogIndex,
  Pid,
  StoragePosition,
} from './core/log/omnipaxos/model/ballot.ts';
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
} from './core/log/omnipaxos/model/messages.ts';
export type {
  ElectionStatus,
  LogRead,
  OmniPaxosOptions,
  ParticipantStatus,
  ProtocolEvent,
  ReadFailure,
  ReadOutcome,
} from './core/log/omnipaxos/omnipaxos.ts';
export type { NextMembers } from './core/log/omnipaxos/reconfiguration.ts';
export type { StopSign, StopSigns } from './core/log/omnipaxos/model/stop-sign.ts';
export type {
  FlushOutcome,
  ReportedState as StoredState,
  Storage,
  Sharing,
  StorageBatch,
  StorageOperation,
} from './core/log/omnipaxos/model/storage-port.ts';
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
  type StorageWithSnapshots,
} from './core/log/storage/index.ts';

requireNode();
