// One server of a replicated key-value store. main.ts starts three, and carries their messages.

import {
  OmniPaxosConfig,
  PersistentStorage,
  PersistentStorageConfig,
  type ClusterMessage,
} from 'omnikv';

export interface KeyValue {
  readonly key: string;
  readonly value: bigint;
}
export interface Report {
  readonly isLeader: boolean;
  readonly store: ReadonlyMap<string, bigint>;
}
export type Input = { readonly message: ClusterMessage<KeyValue> } | { readonly put: KeyValue };
export type Output = { readonly message: ClusterMessage<KeyValue> } | { readonly report: Report };

const [pid, mode] = process.argv.slice(2);
const storageConfig = new PersistentStorageConfig<KeyValue>().setPath(`data/node${pid}`);
const storage = await (mode === 'recover'
  ? PersistentStorage.open(storageConfig)
  : PersistentStorage.create(storageConfig));
const config = OmniPaxosConfig.withToml(`config/node${pid}.toml`);
const omniPaxos = config.build(storage, { clusterName: 'tutorial' });
if (mode === 'recover') omniPaxos.failRecovery();

function send(output: Output): void {
  process.send?.(output, (error: Error | null) => {
    if (error) process.exit(); // main.ts has exited
  });
}

process.on('message', (input: Input) => {
  if ('message' in input) omniPaxos.handleIncoming(input.message);
  else if (omniPaxos.isSynchronised) omniPaxos.append(input.put);
});

// The store is the result of the decided entries, so a recovered server rebuilds it from index 0.
const store = new Map<string, bigint>();
let appliedIdx = 0;
let wasLeader: boolean | undefined;

setInterval(() => {
  omniPaxos.tick();
  for (const message of omniPaxos.takeOutgoingMessages()) send({ message });
  const reportedIdx = appliedIdx;
  for (const item of omniPaxos.takeDecided()) {
    if (item.kind === 'entry') store.set(item.entry.key, item.entry.value);
    appliedIdx = item.nextIdx;
  }
  // Reports share the channel with the protocol's messages, so needless ones could delay an election.
  const isLeader = omniPaxos.status().isServing;
  if (appliedIdx > reportedIdx || isLeader !== wasLeader) send({ report: { isLeader, store } });
  wasLeader = isLeader;
}, 10);
