/** A wrong clock on the host of `import` or `export` neither drops a live key nor changes its TTL. */

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { connectToCluster, findCluster } from '../../../src/core/cluster/index.ts';
import { runWrites, unitOf } from '../../../src/features/redis/key-readers/index.ts';
import { CommandHost } from '../../support/command-host.ts';
import { patiently } from '../../support/patient-timeout.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const SHIFTED_CLOCK = join(import.meta.dirname, '../../compat/shifted-clock.cjs');
const cluster = new TempCluster();

async function ask(...commands: string[]) {
  const client = await connectToCluster(
    findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory }),
  );
  const units = commands.map((line) => unitOf(0, [line.split(' ')]));
  return await runWrites(client, units, { deadlineMs: 60_000 }).finally(() => client.close());
}

async function expectTtls(): Promise<void> {
  const ttls = await ask('TTL session', 'TTL digits', 'HTTL cart FIELDS 1 book');
  expect(ttls.flat()).toEqual(Array(3).fill(expect.closeTo(86_400, -4)));
}

beforeAll(async () => {
  await cluster.startWithSteadyLeader(1);
  // No Redis command can store digits as text, so an import gives this key a relative TTL.
  await cluster.ok('put', 'digits', '7', '--text', '--ttl', '24h');
  await ask('SET session ada EX 86400', 'HSET cart book 1', 'HEXPIRE cart 86400 FIELDS 1 book');
  await cluster.ok('backup', 'all.omnikv');
  await cluster.ok('export', '--output', 'all.rdb');
});
afterAll(async () => await cluster.dispose());

describe.each([2, -2])('with a clock that is off by %i days', (days) => {
  const environment = {
    NODE_OPTIONS: `--require ${JSON.stringify(SHIFTED_CLOCK)}`,
    OMNIKV_TEST_SHIFT_MS: String(days * 86_400_000),
  };
  let host: CommandHost;
  beforeAll(() => void (host = CommandHost.start({ environment })));
  afterAll(() => host.close());

  async function runShifted(line: string): Promise<string> {
    const { status, stderr } = await host.run(patiently(line.split(' ')), cluster.directory);
    expect(status, stderr).toBe(0);
    return stderr;
  }

  it.each(['all.omnikv', 'all.rdb', 'all.omnikv --replace --yes'])(
    'import %s keeps every TTL, and names the difference',
    async (words) => {
      await ask('FLUSHALL');
      const notes = await runShifted(`import ${words}`);
      await expectTtls();
      expect(notes).toContain(`${days > 0 ? 'ahead of' : 'behind'} the leader's`);
    },
  );

  it('an RDB export has the deadlines of the cluster', async () => {
    await cluster.ok('import', 'all.omnikv');
    await runShifted(`export --output shifted${days}.rdb`);
    await ask('FLUSHALL');
    await cluster.ok('import', `shifted${days}.rdb`);
    await expectTtls();
  });
});

it('without a leader, an import still counts its source', async () => {
  await cluster.ok('stop');
  const words = ['import', 'all.rdb', '--timeout', '1s'];
  expect(await cluster.json(...words)).toMatchObject({ status: 69, keys: 3, imported: 0 });
  for (const flags of [['--dry-run'], ['--dry-run', '--replace']])
    expect(await cluster.json(...words, ...flags)).toMatchObject({ status: 0, keys: 3 });
});
