import { describeError, OmnikvError, OmniPaxosConfig, PersistentStorage, type ErrorId } from 'omnikv';

const storage = await PersistentStorage.open({ path: 'log' });
new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage).resign();

const id: ErrorId = 'OMNIKV_NOT_RESCUED';
describeError(id);
export const suggestions: readonly string[] = new OmnikvError(id, 'no rescue', { suggestions: ['Wait.'] }).suggestions;
