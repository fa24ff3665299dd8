import { encodeMessage, jsonCodec, MemoryStorage, OmniPaxos, OmniPaxosConfig } from 'omnikv';
import type { HeartbeatReply, Message, MessageBody, ParticipantStatus, Prepare, Storage, StorageOperation, StoredState } from 'omnikv';
import { connect } from 'omnikv/client';
import { startCluster, type TestCluster } from 'omnikv/testing';

const storage: Storage<string> = new MemoryStorage<string>();
const state: StoredState = storage.state();
export const snapshotIdx: number = state.snapshotIdx;
export const configs: OmniPaxosConfig[] = ['a.toml'].map(OmniPaxosConfig.withToml);

const server = new OmniPaxos<string>({ configurationId: 1, pid: 1, peers: [2] }, storage);
export const status: ParticipantStatus = server.status();

const prepare: Prepare = { kind: 'prepare', ballot: state.promise, acceptedRound: state.acceptedRound, decidedIdx: 0, acceptedIdx: 0 };
const message: Message<string> = { configurationId: 1, from: 2, to: 1, body: prepare };
server.handleIncoming(message);
export const bytes: Uint8Array = encodeMessage(message, jsonCodec<string>());

export function replyOf(body: MessageBody<string>): HeartbeatReply | undefined {
  return body.kind === 'heartbeatReply' ? body : undefined;
}

export function compactedBy(operation: StorageOperation<string>): number {
  return operation.kind === 'setSnapshot' ? operation.compactedIdx : 0;
}

const cluster: TestCluster = await startCluster({ record: true });
const kv = await connect({ dir: cluster.dir });
await kv.put('key', 1n, { ifAbsent: true });
await kv.close();
