/** Large transfers end on the narrowest link that the manual promises: 2 Mbit/s and 300 ms (R14). */

import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished, vi, type TestContext } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { NarrowLink } from '../../bench/slow-link/link.ts';
import { Sites } from '../../bench/slow-link/sites.ts';
import { defineMachine, issueCredentials, replicate } from '../../src/index.ts';
import { ROOT } from '../style/sources.ts';
import { MockBucket } from '../support/mock-bucket.ts';
import { useS3Endpoint } from '../support/s3-server.ts';
import { until } from '../support/until.ts';

vi.setConfig({ testTimeout: 900_000 });

const FLOOR = { mbits: 2, roundTripMs: 300 };
const WAIT = ['--timeout', '10m'];
const KEY_COUNT = 5;
const VALUE_BYTES = 900_000;
const STORE_BYTES = KEY_COUNT * VALUE_BYTES;

/** Returns text that compression shortens by only a quarter. */
function valueOf(seed: number, sizeBytes = VALUE_BYTES): string {
  const hash = createHash('shake256', { outputLength: (sizeBytes * 3) / 4 });
  return hash.update(String(seed)).digest('base64');
}

function createSites({ onTestFinished }: TestContext): Sites {
  const root = mkdtempSync(join(tmpdir(), 'omnikv-link-'));
  const sites = new Sites(root, { near: ROOT, far: ROOT }, FLOOR);
  onTestFinished(() => sites.stop().finally(() => rmSync(root, { recursive: true })));
  return sites;
}

async function withRedis<R>(
  sites: Sites,
  site: 'first' | 'far',
  use: (redis: Redis) => Promise<R>,
) {
  const redis = new Redis(sites.gatewayOf(site));
  return await use(redis).finally(() => redis.disconnect());
}

async function fill(sites: Sites, keyCount = KEY_COUNT): Promise<void> {
  await withRedis(sites, 'first', async (redis) => {
    for (let at = 0; at < keyCount; at++) await redis.set(`key${at}`, valueOf(at));
  });
}

async function expectFilled(sites: Sites): Promise<void> {
  await withRedis(sites, 'first', async (redis) => {
    for (let at = 0; at < KEY_COUNT; at++)
      expect((await redis.get(`key${at}`)) === valueOf(at), `key${at}`).toBe(true);
  });
}

function hasSnapshot(data: string): boolean {
  const names = readdirSync(data, { recursive: true, encoding: 'utf8' });
  return names.some((name) => name.endsWith('.snap'));
}

const flush = (sites: Sites) => withRedis(sites, 'first', (redis) => redis.flushall());

describe.concurrent('a distant client', () => {
  it.for(['backup', 'export'])(
    'saves the store with %s, and imports it again',
    async (command, context) => {
      const sites = createSites(context);
      await sites.startForClient('admin');
      await fill(sites);
      const file = join(sites.root, command === 'backup' ? 'saved.omnikv' : 'saved.jsonl');
      await sites.run('far', command, ...(command === 'backup' ? [file] : ['--output', file]));
      await flush(sites);
      await sites.run('far', 'import', file);
      await expectFilled(sites);
      expect(sites.link.crossedBytes).toBeLessThan(1.5 * 2 * STORE_BYTES);
    },
  );

  it('previews the undo of a flush, and then undoes it', async (context) => {
    const sites = createSites(context);
    await sites.startForClient('admin');
    await fill(sites);
    await flush(sites);
    // A script must name the flush, and the refusal says how.
    const refusal = await sites.run('far', 'undo', '--yes').catch(String);
    const words = ['undo', '--before', /--before (\d+)/.exec(refusal)![1]!];
    await sites.run('far', ...words, '--dry-run');
    await sites.run('far', ...words, '--yes', '--save', join(sites.root, 'replaced'));
    await expectFilled(sites);
  });

  it('watches large values, and reads one through its gateway', async (context) => {
    const sites = createSites(context);
    await sites.startForClient('writer');
    const large = valueOf(9, 3_000_000);
    await withRedis(sites, 'first', (redis) => redis.set('large', large));
    expect((await withRedis(sites, 'far', (redis) => redis.get('large'))) === large).toBe(true);
    await withRedis(sites, 'first', (redis) => redis.set('watched', valueOf(1)));
    const output = await sites.run('far', 'watch', 'watched', '--since', '0', '--count', '1');
    expect(output.includes(valueOf(1))).toBe(true);
    expect(sites.link.crossedBytes).toBeLessThan(1.5 * (large.length + VALUE_BYTES));
  });
});

describe.concurrent('a distant node fetches its snapshot', () => {
  const SNAPSHOT_KEY_COUNT = 11;

  /** Calls `disturb` whenever another quarter of the data has crossed the link, three times in all. */
  async function joinDuring(sites: Sites, disturb: () => Promise<unknown>): Promise<void> {
    await sites.startPair();
    await fill(sites, SNAPSHOT_KEY_COUNT);
    for (const data of ['first/data/node1', 'second/data/node2'])
      await until(() => hasSnapshot(join(sites.root, data)), `a snapshot in ${data}`);
    await sites.prepareFarNode();
    await sites.run('far', 'start', '--no-wait');
    for (const quarter of [1, 2, 3]) {
      while (sites.link.crossedBytes < (quarter * SNAPSHOT_KEY_COUNT * VALUE_BYTES) / 4)
        await sleep(100);
      await disturb();
    }
    await sites.run('far', 'start', '3', ...WAIT);
    const log = join(sites.root, 'far/logs/node3.log');
    await until(() => readFileSync(log, 'utf8').includes('snapshot-fetch-ended'), 'the snapshot');
    await sites.run('second', 'stop');
    await sites.run('first', 'put', 'needs', 'the new node', ...WAIT);
  }

  it('without beginning again whenever its connections break', async (context) => {
    const sites = createSites(context);
    await joinDuring(sites, () => Promise.resolve(sites.link.reset()));
    expect(sites.link.crossedBytes).toBeLessThan(1.5 * SNAPSHOT_KEY_COUNT * VALUE_BYTES);
  });

  it('although it freezes, and the cluster accepts writes meanwhile', async (context) => {
    const sites = createSites(context);
    await joinDuring(sites, async () => {
      await sites.run('far', 'pause', '3');
      await sleep(5_000);
      await sites.run('first', 'put', 'during', 'the pause', ...WAIT);
      await sites.run('far', 'resume', '3');
    });
    expect(await sites.run('first', 'get', 'during', ...WAIT)).toBe('the pause\n');
  });

  it('although it is killed', async (context) => {
    const sites = createSites(context);
    await joinDuring(sites, async () => {
      await sites.run('far', 'crash', '3');
      await sites.run('far', 'start', '--no-wait');
    });
    expect(await sites.run('first', 'get', 'needs', ...WAIT)).toBe('the new node\n');
  });
});

it('a backup reaches a distant bucket, and is restored from it', async (context) => {
  const sites = createSites(context);
  const endpoint = new URL(await new MockBucket({}).start());
  const [port = 0] = await freePorts(1);
  await sites.link.listen(port, Number(endpoint.port));
  useS3Endpoint(`http://127.0.0.1:${port}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  await sites.run('first', 'init', '--nodes', '1');
  await sites.run('first', 'start', '--redis', String((await freePorts(1))[0]));
  // The upload takes longer than the 30 s after which a silent bucket is given up.
  await fill(sites, 16);
  await sites.run('first', 'backup', 's3://acme-backups/saved.omnikv');
  await sites.run('far', 'restore', 's3://acme-backups/saved.omnikv', '--nodes', '1');
  await sites.run('far', 'start');
  expect((await sites.run('far', 'get', 'key15')).trim() === valueOf(15)).toBe(true);
});

it('a distant node of `replicate` joins, and submits a large command', async () => {
  const root = mkdtempSync(join(tmpdir(), 'omnikv-link-'));
  const link = new NarrowLink(FLOOR);
  const machine = defineMachine({
    name: 'texts/1',
    initial: () => ({ texts: [] as string[] }),
    apply: (state, text: string) => state.texts.push(text),
  });
  const [first, second, third = 0, behind = 0] = await freePorts(4);
  await link.listen(third, behind);
  const near = { 1: `127.0.0.1:${first}`, 2: `127.0.0.1:${second}` };
  await issueCredentials(join(root, 'secrets'), [1, 2, 3]);
  const start = (node: number, options: object) => {
    const credentials = join(root, `secrets/node${node}.pem`);
    const dir = join(root, String(node));
    return replicate(machine, {
      dir,
      node,
      peers: near,
      credentials,
      deadlineMs: 600_000,
      ...options,
    });
  };
  const nodes = await Promise.all([start(1, {}), start(2, {})]);
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    link.close();
    rmSync(root, { recursive: true });
  });
  for (let at = 0; at < KEY_COUNT; at++) await nodes[0].submit(valueOf(at));
  const peers = { ...near, 3: `127.0.0.1:${third}` };
  const far = await start(3, { peers, listen: `127.0.0.1:${behind}` });
  nodes.push(far);
  await nodes[0].reconfigure([1, 2, 3]);
  expect(await far.submit(valueOf(9))).toBe(KEY_COUNT + 1);
  expect(await far.read((state) => state.texts[0] === valueOf(0))).toBe(true);
});
