import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import {
  LogOptions,
  MemoryStorage,
  OmniPaxos,
  OmniPaxosConfig,
  PersistentStorage,
  PersistentStorageConfig,
  type OmnikvError,
} from '../../../../src/index.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';
import { Network, THREE } from './network.ts';

const directory = suiteDirectory();

const OPTIONS = { configurationId: 1, pid: 1, peers: [2, 3] };
const build = (options: object) => new OmniPaxosConfig(OPTIONS).build(new MemoryStorage(), options);
const construct = (options: object) =>
  new OmniPaxos({ ...OPTIONS, ...options }, new MemoryStorage());
const create = (options: object) =>
  PersistentStorage.create({ path: join(directory, 'new'), ...options });
const snapshots = { save: () => new Uint8Array(), restore: () => undefined };

async function errorOf(call: () => unknown): Promise<OmnikvError> {
  try {
    await call();
  } catch (error) {
    return error as OmnikvError;
  }
  throw new Error(`${String(call)} did not throw`);
}

it.each<[string, () => unknown]>([
  ['did you mean clusterName?', () => build({ clustername: 'shop' })],
  ['unknown option peers', () => build({ peers: [] })],
  ['isJoining must be true or false', () => build({ isJoining: 'false' })],
  [
    'did you mean appliedIdx?',
    () => build({ clusterName: 'a', snapshots: { ...snapshots, appliedIndex: () => 0 } }),
  ],
  [
    'did you mean everyEntries?',
    () => build({ clusterName: 'a', snapshots: { ...snapshots, everyEntry: 5 } }),
  ],
  ['did you mean isJoining?', () => construct({ joining: true })],
  [
    '1 + 1 is not more than the 3 servers',
    () => construct({ flexibleQuorum: { readQuorumSize: 1, writeQuorumSize: 1 } }),
  ],
  ['names node 2 twice', () => construct({ peers: [2, 2] })],
  ['did you mean fromIdx?', () => build({}).takeDecided({ fromIndex: 1 } as object)],
  ['unknown option quorum', () => build({}).reconfigure({ members: THREE, quorum: 2 } as never)],
  ['did you mean sizeOf?', () => new MemoryStorage({ sizeof: () => 1 } as object)],
  ['did you mean codec?', () => create({ codecs: {} })],
  ['did you mean sync?', () => create({ logOptions: { fsync: 'always' } })],
  ['unknown option dir', () => new PersistentStorageConfig({ dir: 'a' } as object)],
  ['did you mean segmentBytes?', () => new LogOptions({ segmentByte: 1 } as object)],
])('a wrong option is rejected with "%s"', async (text, call) => {
  expect((await errorOf(call)).message).toContain(text);
});

it('the constructor takes the fields of a configuration, and snapshots may have fields of their own', () => {
  construct({ ...new OmniPaxosConfig(OPTIONS), isJoining: undefined });
  const own = { state: [], entries: 0, appliedIndex: 0, appliedIds: new Set(), applied: 0 };
  build({ clusterName: 'shop', snapshots: { ...snapshots, ...own } });
});

it('no error of the library advises a command of omnikv', async () => {
  const path = join(directory, 'log');
  const identity = { clusterId: 'a'.repeat(32), pid: 1 };
  const storage = await PersistentStorage.create({ path, identity });
  const network = Network.of(THREE).write(1, 'a');
  const leader = network.at(network.leader);
  leader.reconfigure({ members: THREE });
  const failed = new MemoryStorage();
  const stopped = new OmniPaxos(OPTIONS, failed);
  Object.assign(failed, { failure: new Error('disk') });
  const calls = [
    () => OmniPaxosConfig.withToml(join(directory, 'missing.toml')),
    () => PersistentStorage.open({ path: join(directory, 'missing') }),
    () => PersistentStorage.open({ path }),
    () => PersistentStorage.create({ path: join(path, 'IDENTITY', 'below') }),
    () => storage.close().then(() => storage.loadSnapshot()),
    () => PersistentStorage.open({ path, identity: { ...identity, pid: 2 } }),
    () => (writeFileSync(join(path, 'IDENTITY'), 'damaged'), PersistentStorage.open({ path })),
    () => leader.reconfigure({ members: THREE }),
    () => [1, 2].forEach(() => leader.append('x'.repeat(5_000_000))),
    () => stopped.tick(),
  ];
  for (const call of calls) {
    const { suggestions, code } = await errorOf(call);
    expect(suggestions.join('\n'), code).toMatch(/^(?![^]*\bomnikv [a-z])./);
  }
});
