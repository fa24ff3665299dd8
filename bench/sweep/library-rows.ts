/** The rows for the client, `replicate` and the log library, which run in this process. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as ClientLibrary from 'omnikv/client';
import type * as Library from 'omnikv';

import { times, type Job, type Setting, type SweepRow } from './job.js';
import { fill, INPUTS, pageOf, type Input } from './redis-inputs.js';

type Store = Awaited<ReturnType<typeof ClientLibrary.connect>>;

const CALLER_COUNT = 50;
const APPENDS_PER_FLUSH = 1_000;

function load<Module>({ side }: Setting, entry: string): Promise<Module> {
  return import(
    pathToFileURL(join(side.rootPath!, `dist/esm/${entry}.js`)).href
  ) as Promise<Module>;
}

function concurrently({ prng, size }: Setting, call: (n: number) => Promise<unknown>) {
  return async () =>
    (await Promise.all(times(CALLER_COUNT, () => call(prng.int(0, size - 1))))).length;
}

function client(name: string, call: (kv: Store, n: number) => Promise<unknown>): SweepRow {
  return withClient(name, 'keys', (kv, setting) => concurrently(setting, (n) => call(kv, n)));
}

/** One caller puts or gets a text that is as long as a page. */
function pageClient(name: string, call: (kv: Store, page: string) => Promise<unknown>): SweepRow {
  return withClient(`${name} of a page`, 'page', (kv, { size }) => {
    const page = pageOf(size).toString();
    return () => call(kv, page).then(() => 1);
  });
}

function withClient(
  name: string,
  input: Input,
  runOf: (kv: Store, setting: Setting) => Job['run'],
): SweepRow {
  const prepare = async (setting: Setting) => {
    await fill(setting.openRedis(), INPUTS[input](setting));
    const { connect } = await load<typeof ClientLibrary>(setting, 'client');
    const kv = await connect({ dir: setting.side.directory });
    return { run: runOf(kv, setting), close: () => kv.close() };
  };
  return { name: `client: ${name}`, through: 'client', prepare };
}

async function startMachine(setting: Setting) {
  const { defineMachine, replicate } = await load<typeof Library>(setting, 'index');
  const tally = defineMachine({
    name: 'tally/1',
    initial: () => ({ counts: new Map(times(setting.size, (at) => [at, 0])) }),
    apply: ({ counts }, n: number) => void counts.set(n, counts.get(n)! + 1),
  });
  const peers = { 1: join(setting.scratch, '1.sock') };
  return await replicate(tally, { dir: join(setting.scratch, '1'), node: 1, peers });
}

const SUBMIT: SweepRow = {
  name: 'replicate: submit',
  through: 'library',
  async prepare(setting) {
    const node = await startMachine(setting);
    return { run: concurrently(setting, (n) => node.submit(n)), close: () => node.close() };
  },
};

const BACKUP: SweepRow = {
  name: 'replicate: backup',
  through: 'library',
  async prepare(setting) {
    const node = await startMachine(setting);
    const close = () => node.close();
    if ((node as Partial<typeof node>).backup === undefined) return void (await close());
    const file = join(setting.scratch, 'backup');
    return {
      run: () => node.backup(file).then(() => 1),
      reset: () => rm(file, { force: true }),
      close,
    };
  },
};

/** Opens a single server on disk, and appends as many entries as the size says. */
async function openLog(setting: Setting) {
  const { jsonCodec, OmniPaxosConfig, PersistentStorage } = await load<typeof Library>(
    setting,
    'index',
  );
  const path = join(setting.scratch, 'log');
  const storage = await PersistentStorage.create({ path, codec: jsonCodec<{ id: number }>() });
  const server = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] }).build(storage);
  while (server.getCurrentLeader()?.isReady !== true) {
    server.tick();
    await storage.flush();
  }
  const append = async (): Promise<number> => {
    const length = server.getDecidedIdx() + APPENDS_PER_FLUSH;
    for (let id = 0; id < APPENDS_PER_FLUSH; id++) server.append({ id });
    while (server.getDecidedIdx() < length) {
      await storage.flush();
      server.tick();
    }
    return APPENDS_PER_FLUSH;
  };
  while (server.getDecidedIdx() < setting.size) await append();
  return { server, append, close: async () => await storage.close() };
}

function reads(name: string, nextIdx: (setting: Setting, idx: number) => number): SweepRow {
  const prepare = async (setting: Setting) => {
    const { server, close } = await openLog(setting);
    let idx = 0;
    return {
      run: () => times(100, () => server.read((idx = nextIdx(setting, idx)))).length,
      close,
    };
  };
  return { name: `log: ${name}`, through: 'library', prepare };
}

export const LIBRARY_ROWS: readonly SweepRow[] = [
  client('get', (kv, n) => kv.get(`key:${n}`)),
  client('put', (kv, n) => kv.put(`key:${n}`, 'value')),
  pageClient('get', (kv) => kv.get('page')),
  pageClient('put', (kv, page) => kv.put('page', page)),
  client('transaction', (kv, n) => kv.transaction().put(`key:${n}`, 'v').increment('n').commit()),
  client('lock + release', async (kv, n) => await (await kv.lock(`lock:${n}`)).release()),
  SUBMIT,
  BACKUP,
  {
    name: 'log: append',
    through: 'library',
    prepare: (setting) => openLog(setting).then(({ append, close }) => ({ run: append, close })),
  },
  reads('read in order', ({ size }, idx) => (idx + 1) % size),
  reads('scattered read', ({ prng, size }) => prng.int(0, size - 1)),
];
