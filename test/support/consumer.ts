/**
 * A program that uses each entry point of the package. Projects of every kind compile and run this
 * one source, so it needs only omnikv's types and those of the language.
 */

import { jsonCodec, OmniPaxosConfig, PersistentStorage } from 'omnikv';
import { connect, type OmnikvError } from 'omnikv/client';
import { startCluster, type TestCluster } from 'omnikv/testing';

export async function main(): Promise<void> {
  const cluster = await startCluster({ record: true });
  try {
    await loseNothing(cluster);
    await findByDirectory(cluster.dir);
    await keepLog(`${cluster.dir}/log`);
  } finally {
    await cluster.close();
  }
}

async function loseNothing(cluster: TestCluster): Promise<void> {
  const kv = await cluster.connect();
  const writes = Array.from({ length: 100 }, (_, i) => kv.put(`order:${i}`, BigInt(i)));
  await cluster.crash('leader');
  await cluster.recover();
  await Promise.all(writes);
  await cluster.verify();
}

async function findByDirectory(dir: string): Promise<void> {
  const kv = await connect({ dir });
  const { code } = await errorOf(kv.put('order:42', 'taken', { ifAbsent: true }));
  expect(code, 'OMNIKV_CONDITION_FAILED');
  expect(await kv.get('order:42'), 42n);
  await kv.close();
}

async function keepLog(path: string): Promise<void> {
  const codec = jsonCodec<string>();
  const storage = await PersistentStorage.create({ path, codec });
  const log = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] }).build(storage);
  while (log.getCurrentLeader() === undefined) {
    log.tick();
    log.durable(await storage.flush());
  }
  log.append('kept');
  log.durable(await storage.flush());
  expect(log.getDecidedIdx(), 1);
  // @ts-expect-error -- The published types have no internal members.
  expect(typeof log.haltWith, 'function');
  await storage.close();
  const { suggestions } = await errorOf(PersistentStorage.open({ path: '/dev/null/log', codec }));
  expect(suggestions[0], 'Check the path: one of its parts is not a directory.');
}

async function errorOf(call: Promise<unknown>): Promise<OmnikvError> {
  return await call.then(
    () => {
      throw new Error('no error');
    },
    (error: unknown) => error as OmnikvError,
  );
}

function expect(actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`${String(actual)} instead of ${String(expected)}`);
}
