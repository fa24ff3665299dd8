/** The commands that the manual and `status` give for a bucket, on a real S3 server that keeps versions. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  PutBucketLifecycleConfigurationCommand,
  PutBucketVersioningCommand,
} from '@aws-sdk/client-s3';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { outdatedArchives } from '../../src/features/monitor/findings/readings/archives.ts';
import type { Facts } from '../../src/features/monitor/findings/readings/reading.ts';
import { openStore } from '../../src/features/backup/object-store/index.ts';
import { readRoot } from '../style/sources.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { RUN_JS } from '../support/cli.ts';
import { BUCKET, S3Server } from '../support/s3-server.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until, wallClockMs } from '../support/until.ts';

const PAGE = readRoot('docs/operate/back-up-and-restore.md');
const ARCHIVE = `s3://${BUCKET}/shop`;
const server = await S3Server.create();
const cluster = new TempCluster();

beforeAll(async () => {
  await server.start();
  const VersioningConfiguration = { Status: 'Enabled' } as const;
  await server.client.send(
    new PutBucketVersioningCommand({ Bucket: BUCKET, VersioningConfiguration }),
  );
});
afterAll(async () => {
  await cluster.dispose();
  await server.dispose();
});

function blockUnder(heading: string, language: string): string {
  return new RegExp(`# ${heading}\n.*?\`\`\`${language}\n(.*?)\`\`\``, 's').exec(PAGE)![1]!;
}

async function type(lines: string): Promise<string> {
  const omnikv = `omnikv() { '${process.execPath}' '${RUN_JS}' "$@"; }`;
  const options = { cwd: cluster.directory, env: { RCLONE_CONFIG: '/dev/null' } };
  return (await execa('bash', ['-ec', `${omnikv}\n${lines}`], options)).stdout;
}

/** A listing gives the times of versions in whole seconds. */
async function nextSecond(): Promise<number> {
  const timeMs = (Math.floor(wallClockMs() / 1_000) + 1) * 1_000;
  await until(() => wallClockMs() > timeMs, 'the next second');
  return timeMs;
}

it("the manual's recipe brings back an archive whose objects were overwritten or deleted", async () => {
  const LifecycleConfiguration = JSON.parse(blockUnder('Lifecycle rules', 'json'));
  await server.client.send(
    new PutBucketLifecycleConfigurationCommand({ Bucket: BUCKET, LifecycleConfiguration }),
  );
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  mkdirSync(cluster.path('saved'));
  await cluster.ok('keygen', 'saved/backup.key');
  const flags = [
    '--append-only',
    '--interval',
    '1s',
    '--key-file',
    cluster.path('saved', 'backup.key'),
  ];
  const archiver = new ArchiverProcess(ARCHIVE, [...flags, '--dir', cluster.directory]);
  onTestFinished(async () => void (await archiver.stop()));
  await archiver.upToDate();
  await cluster.ok('put', 'order', 'paid');
  expect(await archiver.stop('SIGTERM')).toBe(0);
  const before = new Date(await nextSecond()).toJSON();
  await nextSecond();

  const store = await openStore(ARCHIVE);
  for (const [at, { name }] of (await store.list()).entries()) {
    if (at % 3 === 2) await store.delete(name);
    else await store.put(name, Buffer.from('pay us'));
  }
  await store.put('READ-ME.txt', Buffer.from('pay us'));
  await expect(type(`omnikv export ${ARCHIVE} --key-file saved/backup.key`)).rejects.toThrow(
    'OMNIKV_',
  );

  await type(blockUnder('After an intrusion', 'sh').replace(/\d{4}-[\d-]+T[\d:]+Z/, before));
  const exported = await type('omnikv export recovered --key-file saved/backup.key');
  expect(exported).toMatch(/"order".*"paid"/);
});

const OLD = [
  '000001-0a1b2c3d-0000000000000007-1000.snapshot',
  '000001-0a1b2c3d-0000000000000007-0000000000000009-0-1000-2000.log',
];
const SUCCESSOR = 'b'.repeat(32);

async function typeRemoval(place: string): Promise<void> {
  const location = { path: `${place}/${SUCCESSOR}`, host: 'vault' };
  const archives = [{ ageMs: 0, error: null, location, outdatedPlaces: [place] }];
  const [note] = outdatedArchives({ overview: { archive: { archives } } } as unknown as Facts);
  await type((note!.actions![0] as string).replace(/^.*?: /, ''));
}

it("the note's command removes an earlier archive from a bucket, and spares its successor's", async () => {
  const place = `s3://${BUCKET}/the shop's`;
  const [first, second] = [await openStore(place), await openStore(`${place}/${SUCCESSOR}`)];
  for (const store of [first, second])
    for (const name of OLD) await store.put(name, Buffer.from('bytes'));
  await first.put(`${SUCCESSOR}.successor`, Buffer.from('pointer'));
  await typeRemoval(place);
  expect((await first.list()).map(({ name }) => name)).toEqual([`${SUCCESSOR}.successor`]);
  expect(await second.list()).toHaveLength(2);
});

it("the note's command removes an earlier archive from a directory, and spares its successor's", async () => {
  const place = cluster.path("the shop's");
  mkdirSync(join(place, SUCCESSOR), { recursive: true });
  for (const name of [
    ...OLD,
    ...OLD.map((each) => join(SUCCESSOR, each)),
    `${SUCCESSOR}.successor`,
  ])
    writeFileSync(join(place, name), 'bytes');
  await typeRemoval(place);
  expect(readdirSync(place).sort()).toEqual([SUCCESSOR, `${SUCCESSOR}.successor`]);
  expect(readdirSync(join(place, SUCCESSOR))).toHaveLength(2);
});
