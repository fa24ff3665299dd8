/** The rows for the client, `replicate` and the log library, which run in this process. */

import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as ClientLibrary from 'omnikv/client';
import type * as Library from 'omnikv';

import { times, type Job, type Setting, type SweepRow } from './job.ts';
import { fill, INPUTS, pageOf, type Input } from './redis-inputs.ts';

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

async function startMachine(setting: Setting, options: { readonly restoreFrom?: string } = {}) {
  const { defineMachine, replicate } = await load<typeof Library>(setting, 'index');
  const tally = defineMachine({
    name: 'tally/1',
    initial: () => ({ counts: new Map(times(setting.size, (at) => [at, 0])) }),
    apply: ({ counts }, n: number) => void counts.set(n, counts.get(n)! + 1),
  });
  const peers = { 1: join(setting.scratch, '1.sock') };
  return await replicate(tally, { dir: join(setting.scratch, '1'), node: 1, peers, ...options });
}

type Node = Awaited<ReturnType<typeof startMachine>>;

/** A release whose nodes lack the method does not run the row. */
function machine(
  name: string,
  method: keyof Node,
  jobOf: (node: Node, setting: Setting) => Job | Promise<Job>,
): SweepRow {
  const prepare = async (setting: Setting) => {
    const node = await startMachine(setting);
    const close = () => node.close();
    if (!(method in node)) return void (await close());
    return { ...(await jobOf(node, setting)), close };
  };
  return { name: `replicate: ${name}`, through: 'library', prepare };
}

const MACHINE_ROWS = [
  machine('submit', 'submit', (node, setting) => ({
    run: concurrently(setting, (n) => node.submit(n)),
  })),
  machine('a submit that wakes a waitFor', 'waitFor', (node, setting) => ({
    run: concurrently(setting, async (n) => {
      const count = await node.read(({ counts }) => counts.get(n)!);
      await Promise.all([node.waitFor(({ counts }) => counts.get(n)! > count), node.submit(n)]);
    }),
  })),
  machine('status', 'status', (node) => ({ run: () => node.status().then(() => 1) })),
  machine('backup', 'backup', (node, { scratch }) => ({
    run: () => node.backup(join(scratch, 'backup')).then(() => 1),
    reset: () => rm(join(scratch, 'backup'), { force: true }),
  })),
  machine('a start with restoreFrom', 'backup', async (node, setting) => {
    const [restoreFrom, scratch] = [join(setting.scratch, 'backup'), join(setting.scratch, 'new')];
    await node.backup(restoreFrom);
    return {
      async run() {
        const restored = await startMachine({ ...setting, scratch }, { restoreFrom });
        await restored.read(({ counts }) => counts.size);
        await restored.close();
        return 1;
      },
      async reset() {
        await rm(scratch, { recursive: true, force: true });
        await mkdir(scratch);
      },
    };
  }),
];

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
  ...MACHINE_ROWS,
  {
    name: 'log: append',
    through: 'library',
    prepare: (setting) => openLog(setting).then(({ append, close }) => ({ run: append, close })),
  },
  reads('read in order', ({ size }, idx) => (idx + 1) % size),
  reads('scattered read', ({ prng, size }) => prng.int(0, size - 1)),
];
