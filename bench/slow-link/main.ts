/**
 * How long large transfers take on a narrow link, against the time that their bytes need (R14).
 *
 * npm run bench -- slow-link --only set,join,archive,snapshot --near CHECKOUT --far CHECKOUT
 *
 * `--near` and `--far` name other builds for the two sides of the link.
 */

import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { readArguments } from '../harness/arguments.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { BIN } from '../omnikv/omnikv-system.ts';
import { startProcess, stopProcess, untilReady } from '../processes.ts';
import { withRedis } from '../redis/ioredis.ts';
import type { LinkShape } from './link.ts';
import { Sites, type Builds } from './sites.ts';

const ROOT = dirname(dirname(BIN));
const TIMEOUT_MS = 300_000;
const VALUE = 'x'.repeat(10_000);
/** Under writes, the joining node must also receive this many values a second. */
const WRITES_PER_SECOND = 20;

interface Transfer {
  readonly what: string;
  readonly shape: LinkShape;
  readonly sizeBytes: number;
  readonly otherBytesPerSecond?: number;
  /** The goal, as a multiple of the link's time. */
  readonly atMost: number;
  /** Sets the sites up, and returns the duration of the transfer. */
  measure(sites: Sites, sizeBytes: number): Promise<number>;
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

async function measureSet(sites: Sites, sizeBytes: number): Promise<number> {
  await sites.startForClient('writer');
  return await withRedis(sites.gatewayOf('far'), async (client) => {
    await client.set('small', '1');
    return await timeOf(() => client.set('large', 'x'.repeat(sizeBytes)));
  });
}

async function measureArchive(sites: Sites, sizeBytes: number): Promise<number> {
  await sites.startForClient('admin');
  const [archive, log] = [join(sites.root, 'archive'), join(sites.root, 'archiver.log')];
  const words = ['backup', archive, '--follow', '--dir', join(sites.root, 'far')];
  const bin = join(sites.builds.far, 'bin/run.js');
  const archiver = startProcess(process.execPath, [bin, ...words], log);
  try {
    const isCurrent = () => Promise.resolve(readFileSync(log, 'utf8').includes('is up to date'));
    await untilReady('the archive', isCurrent, TIMEOUT_MS);
    const lastIdx = async (): Promise<number> => {
      const answer = await sites.run('far', 'entries', archive, '--check', '--json');
      return (JSON.parse(answer) as { ranges: { toIdx: number }[] }).ranges.at(-1)!.toIdx;
    };
    await withRedis(sites.gatewayOf('first'), (client) => client.set('a', 'x'.repeat(sizeBytes)));
    return await timeOf(async () => {
      const { nodes } = JSON.parse(await sites.run('first', 'status', '--json')) as {
        nodes: { decidedIdx: number }[];
      };
      const hasValue = async () => (await lastIdx()) >= nodes[0]!.decidedIdx;
      await untilReady('the value in the archive', hasValue, TIMEOUT_MS, 500);
    });
  } finally {
    await stopProcess(archiver);
  }
}

/** `start` returns when the new node votes. */
async function measureJoin(sites: Sites, sizeBytes: number, isBusy: boolean): Promise<number> {
  await sites.startPair();
  return await withRedis(sites.gatewayOf('first'), async (client) => {
    for (let at = 0; at * VALUE.length < sizeBytes; at++) await client.set(`key${at}`, VALUE);
    const hasSnapshot = async (): Promise<boolean> => {
      const names = await readdir(join(sites.root, 'first/data/node1/snap'));
      return names.some((name) => name.endsWith('.snap'));
    };
    await untilReady('a snapshot', hasSnapshot, TIMEOUT_MS);
    await sites.prepareFarNode();
    const write = (): void => void client.set('steady', VALUE).catch(() => undefined);
    const writer = isBusy ? setInterval(write, 1_000 / WRITES_PER_SECOND) : undefined;
    const start = () => sites.run('far', 'start', '--timeout', `${TIMEOUT_MS}ms`);
    const timeMs = await timeOf(start).finally(() => clearInterval(writer));
    const log = readFileSync(join(sites.root, 'far/logs/node3.log'), 'utf8');
    if (!log.includes('snapshot-fetch-ended')) throw new Error('no snapshot was sent');
    return timeMs;
  });
}

const TRANSFERS: Record<string, Transfer> = {
  set: {
    what: 'A `SET` of 5 MB',
    shape: { mbits: 20, roundTripMs: 50 },
    sizeBytes: 5e6,
    atMost: 2,
    measure: measureSet,
  },
  join: {
    what: 'A join with 20 MB, under writes',
    shape: { mbits: 5, roundTripMs: 200 },
    sizeBytes: 20e6,
    otherBytesPerSecond: WRITES_PER_SECOND * VALUE.length,
    atMost: 3,
    measure: (sites, sizeBytes) => measureJoin(sites, sizeBytes, true),
  },
  archive: {
    what: 'Archiving 3 MB',
    shape: { mbits: 1.5, roundTripMs: 100 },
    sizeBytes: 3e6,
    atMost: 2,
    measure: measureArchive,
  },
  snapshot: {
    what: 'A snapshot of 8.5 MB',
    shape: { mbits: 4, roundTripMs: 200 },
    sizeBytes: 8.5e6,
    atMost: 1.5,
    measure: (sites, sizeBytes) => measureJoin(sites, sizeBytes, false),
  },
};

function measureRow(transfer: Transfer, builds: Builds): Promise<Row> {
  const { shape, sizeBytes, atMost } = transfer;
  const what = `${transfer.what} at ${shape.mbits} Mbit/s`;
  const create = (directory: string) => Promise.resolve(new Sites(directory, builds, shape));
  return withStarted(create, async (sites) => {
    const own = await transfer.measure(sites, sizeBytes);
    say(`${what}: ${(sites.link.crossedBytes / 1e6).toFixed(1)} MB crossed the link`);
    const other = sites.link.timeMsOf(sizeBytes, transfer.otherBytesPerSecond);
    return rowOf({ what, unit: 'ms', against: 'the link', own, other, goal: { atMost } });
  });
}

await runScript('slow-link', async () => {
  const given = readArguments({ only: Object.keys(TRANSFERS).join(), near: ROOT, far: ROOT });
  const builds = { near: given.list('near')[0]!, far: given.list('far')[0]! };
  const rows: Row[] = [];
  for (const name of given.subset('only')) rows.push(await measureRow(TRANSFERS[name]!, builds));
  reportRows(rows, given.isJson);
});
