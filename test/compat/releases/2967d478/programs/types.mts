import {
  isStopSign, jsonCodec, MemoryStorage, OmniPaxosConfig, PersistentStorage, withStopSigns,
  type ClusterMessage, type Decided, type NamedOmniPaxos, type SnapshotOptions, type TakeOptions,
} from 'omnikv';
import { defineMachine, describeError, issueCredentials, OmnikvError, OmniPaxos, replicate, type ErrorId, type ServerOptions, type StorageWithSnapshots } from 'omnikv';
import { defineCommandMachine, type BackupReport, type NodeStatus } from 'omnikv';
import { connect, type Kv, type TransactionError } from 'omnikv/client';
import { simulate, startCluster, storageContract, type ChaosOptions, type StorageContractOptions, type StorageTest } from 'omnikv/testing';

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

export const own: StorageWithSnapshots<string> = storage;
const direct: ServerOptions<string> = { configurationId: 1, pid: 7, peers: [], loggerFilePath: 'server.log' };
const plain = new OmniPaxos(direct, storage);
plain.setPriority(2);
export const flags: readonly boolean[] = [plain.tryBecomeLeader(), plain.isSynchronised];
export const leaderPid: number | undefined = plain.status().leaderPid;

const id: ErrorId = 'OMNIKV_NOT_RESCUED';
describeError(id);
export const suggestions: readonly string[] = new OmnikvError(id, 'no rescue', { suggestions: ['Wait.'] }).suggestions;

const counter = defineMachine({
  name: 'counter/1',
  initial: () => ({ count: 0 }),
  apply: (state, by: number, { index, wallMs, nowMs }) => (state.count += by + index + wallMs + nowMs),
});
await issueCredentials('secrets', [1]);
const node = await replicate(counter, { dir: 'one', node: 1, peers: { 1: 'db1:7001' }, credentials: 'secrets/node1.pem' });
export const sum: number = await node.submit(5, { deadlineMs: 100 });
export const count: number = await node.read((state) => state.count);
await node.finishUpgrade({ deadlineMs: 1_000 });
await simulate(counter, { command: (random) => random.int(1, 4), check: (state) => state.count >= 0, seeds: 1 });

const cluster = await startCluster({ redis: true });
export const redisUrl: string | undefined = cluster.redisUrl;
const chaos: ChaosOptions = { forMs: 1_000, seed: 2, mix: 'crash,pause,disk' };
await cluster.chaos(chaos);
await cluster.slowDisk('followers', { delayMs: 300, forMs: 1_000 });
const kv: Kv = await connect({ dir: cluster.dir });
await kv.put('key', 1n, { ttlMs: 'keep' });
export const ttlMs: number | null | undefined = await kv.ttl('key');

const lock = await kv.lock('job', { ttlMs: 1_000, waitMs: 0, label: 'me' });
export const signal: AbortSignal = lock.signal;
await kv.transaction().ifHeld(lock).ifAbsent('a').put('a', 'x').decrement('b', 2n).commit()
  .catch((error: TransactionError) => error.step?.key);
await kv.lead('scheduler', async (term) => void term.fence, { signal });

const accounts = kv.space<number>('account:', { json: true });
await accounts.update(['ada'], (entries) => [['ada', (entries.get('ada')?.value ?? 0) + 1]]);
const copy = new Map<string, number>();
for await (const change of accounts.watch({ isFromState: true })) {
  if (change.type === 'reset') copy.clear();
  else if (change.type === 'put') copy.set(change.key, change.value);
  else if (change.type === 'delete') copy.delete(change.key);
  else break;
}

const jobs = defineCommandMachine({
  name: 'jobs/1',
  revision: 1,
  isChecked: false,
  initial: () => ({ open: [] as string[] }),
  commands: {
    add: ({ open }, { job }: { job: string }) => open.push(job),
    take: ({ open }) => open.shift(),
  },
});
const worker = await replicate(jobs, { dir: 'two', node: 1, peers: { 1: 'two.sock' }, restoreFrom: 'jobs.backup' });
export const length: number = await worker.submit({ type: 'add', job: 'mail' });
export const job: string = await worker.waitFor(({ open }) => open.at(0), { deadlineMs: 100 });
export const status: NodeStatus = await worker.status();
export const report: BackupReport = await worker.backup('jobs.backup');
await worker.handOver(1);

const sharing = new MemoryStorage<string>({ copyEntry: (entry) => entry });
new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(sharing, { trustsEmptyStorage: true, snapshots: { ...snapshots, appliedIdx: () => 0 } });
