/** The name in a log's directory, between this build and 0.9.0, which neither stores nor checks it. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import * as current from '../../src/core/index.js';
import { ROOT } from '../style/sources.js';

const directory = mkdtempSync(join(tmpdir(), 'omnikv-log-name-'));
let released: typeof current;

beforeAll(async () => {
  const { builtCommit, resolveCommit } = await import(
    join(ROOT, 'scripts/support/built-commit.js')
  );
  released = await import(join(builtCommit(resolveCommit('d025f619')), 'dist/esm/index.js'));
}, 600_000);
afterAll(() => rmSync(directory, { recursive: true }));

/** Runs a single server until it has decided one more entry, and returns its whole log. */
async function run(library: typeof current, folder: string, clusterName: string) {
  const { storage } = await library.PersistentStorage.openOrCreate<string>({
    path: join(directory, folder),
    logOptions: { sync: 'never', segmentBytes: 65_536 },
  });
  try {
    const config = new library.OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] });
    const server = config.build(storage, { clusterName });
    const length = server.getAcceptedIdx() + 1;
    server.append(library === current ? 'current' : '0.9.0');
    while (server.getDecidedIdx() < length) {
      server.tick();
      server.durable(await storage.flush());
    }
    return server.readDecided(0);
  } finally {
    await storage.close();
  }
}

it('0.9.0 continues a log that this build has named, and leaves the name in place', async () => {
  await run(current, 'named', 'shop');
  expect(await run(released, 'named', 'shop')).toEqual(['current', '0.9.0']);
  await expect(run(current, 'named', 'bank')).rejects.toThrow('the cluster "shop"');
  expect(await run(current, 'named', 'shop')).toEqual(['current', '0.9.0', 'current']);
});

it('a log of 0.9.0 adopts its name, and then rejects another (Z16)', async () => {
  // The control: 0.9.0 accepts any name.
  await run(released, 'adopted', 'bank');
  await run(released, 'adopted', 'shop');
  await run(current, 'adopted', 'shop');
  await expect(run(current, 'adopted', 'bank')).rejects.toMatchObject({
    code: 'OMNIKV_CONFIG_CHANGED',
  });
  expect(await run(released, 'adopted', 'shop')).toEqual(['0.9.0', '0.9.0', 'current', '0.9.0']);
});
