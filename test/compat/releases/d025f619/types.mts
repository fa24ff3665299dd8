import {
  isStopSign, jsonCodec, MemoryStorage, OmniPaxosConfig, PersistentStorage, withStopSigns,
  type ClusterMessage, type Decided, type NamedOmniPaxos, type SnapshotOptions, type TakeOptions,
} from 'omnikv';
import { storageContract, type StorageContractOptions, type StorageTest } from 'omnikv/testing';

const storage = await PersistentStorage.open({ path: 'log', codec: withStopSigns(jsonCodec<string>()) });
const snapshots: SnapshotOptions = { save: () => new Uint8Array(), restore: (bytes) => bytes.length, everyEntries: 20 };
const server: NamedOmniPaxos<string> = new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage, { clusterName: 'shop', snapshots });
const messages: ClusterMessage<string>[] = server.takeOutgoingMessages();
for (const message of messages) server.handleIncoming(message);
server.snapshot();
server.trim(3);

/** This function compiles only while it handles every kind. */
function describe(item: Decided<string>): string {
  switch (item.kind) {
    case 'entry': return `${item.idx} ${item.entry}`;
    case 'stopSign': return item.stopSign.next.members.join();
    case 'snapshot':
    case 'trimmed': return String(item.nextIdx);
  }
}
const options: TakeOptions = { fromIdx: 3, acceptsGaps: true };
export const lines = [...server.takeDecided(options)].map(describe);
export const membersOf = (entry: unknown) => (isStopSign(entry) ? entry.stopSign.next.members : []);

const contract: StorageContractOptions<string> = { create: () => new MemoryStorage<string>(), open: false, makeEntry: String };
export const tests: readonly StorageTest[] = storageContract(contract);
