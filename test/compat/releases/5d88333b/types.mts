import { OmniPaxos, OmniPaxosConfig, PersistentStorage, type ServerOptions } from 'omnikv';

const storage = await PersistentStorage.open<string>({ path: 'log' });
const options: ServerOptions<string> = { configurationId: 1, pid: 7, peers: [], loggerFilePath: 'server.log' };
const server = new OmniPaxos(options, storage);
server.setPriority(2);
export const flags: readonly boolean[] = [server.tryBecomeLeader(), server.isSynchronised];

new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage, { logger: console });
