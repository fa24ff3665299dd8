/** Files and archives in buckets that providers and companies have configured in their own ways. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { applyBucketFlags } from '../../../../src/features/backup/cli/bucket-flags.ts';
import type { FollowOptions } from '../../../../src/features/backup/archive/follow-cluster.ts';
import {
  archiveSource,
  checkArchive,
  openCatalog,
} from '../../../../src/features/backup/archive/index.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import {
  checkNewFile,
  checkOverwrite,
  openStore,
  writeFileAt,
} from '../../../../src/features/backup/object-store/index.ts';
import {
  chunksOf,
  readAll,
  type StoreError,
} from '../../../../src/features/backup/object-store/store.ts';
import { MockBucket, type Behaviour } from '../../../support/mock-bucket.ts';
import { useS3Endpoint } from '../../../support/s3-server.ts';
import { until } from '../../../support/until.ts';
import { ArchivedWorld, restored } from '../archive/archived-world.ts';
import { noise } from './contract.ts';

const ARCHIVE = 's3://acme/shop';
const LARGE = noise(8 * 2 ** 20 + 1);
const SSE = 'x-amz-server-side-encryption';
const KMS_KEY = 'x-amz-server-side-encryption-aws-kms-key-id';

let world: ArchivedWorld;
beforeEach(() => void (world = new ArchivedWorld()));
afterEach(() => {
  world.dispose();
  vi.unstubAllEnvs();
});

async function follow(
  work?: (hasEnded: () => boolean) => unknown,
  options: Partial<FollowOptions> = {},
): Promise<void> {
  const pace = { ...PACE, pollMs: 2, listMs: 50, mergeMs: 0 };
  await world.follow(work, { location: ARCHIVE, intervalMs: 2, pace, ...options });
}

function problems(): string[] {
  return world.events.flatMap((event) => (event.kind === 'problem' ? event.message : []));
}

/** Writes to the cluster until the condition holds. */
async function writeUntil(condition: () => boolean, what: string): Promise<void> {
  await until(() => {
    world.wallMs += 10;
    world.put('order', String(world.wallMs));
    return condition();
  }, what);
}

/** A small file, one in parts, and an archive are written and read back. */
async function works(): Promise<void> {
  await checkNewFile('s3://acme/files/small');
  for (const [name, bytes] of Object.entries({ small: noise(5), large: LARGE })) {
    await writeFileAt(`s3://acme/files/${name}`, chunksOf(bytes), { isBinary: true });
    const read = await readAll((await openStore('s3://acme/files')).get(name));
    expect(read.equals(bytes)).toBe(true);
  }
  await follow(() => world.put('order', 'paid'));
  expect((await restored(ARCHIVE)).state).toEqual(world.state);
  expect(problems()).toEqual([]);
}

async function namesFrom(bucket: MockBucket, from: string): Promise<string> {
  for (const letter of 'abcdefg') bucket.objects.set(`letters/${letter}${letter}`, noise(1));
  const names: string[] = [];
  await (await openStore('s3://acme/letters')).scan(({ name }) => names.push(name), { from });
  return names.join(' ');
}

async function listsEverything(bucket: MockBucket): Promise<void> {
  expect(await namesFrom(bucket, 'cc')).toBe('cc dd ee ff gg');
  expect(await namesFrom(bucket, '')).toBe('aa bb cc dd ee ff gg');
  await follow(() => world.put('order', 'paid'));
  expect((await restored(ARCHIVE)).state).toEqual(world.state);
}

async function saysOnceThatVersionsStay(bucket: MockBucket): Promise<void> {
  await works();
  await follow(() => writeUntil(() => bucket.count('DELETE') > 3, 'some deletions'));
  expect(problems()).toEqual([expect.stringMatching(/as versions.*lifecycle rule/)]);
}

async function restoresAfterOneThaw({ behaviour }: MockBucket): Promise<void> {
  await follow(() => world.put('order', 'paid'));
  await follow(() => world.put('order', 'sent'));
  const { clusterId } = await openCatalog(ARCHIVE);
  behaviour.isCold = () => true;
  // A restore on a survivor names its cluster, which no cold object can confirm.
  const catalog = await openCatalog(ARCHIVE, undefined, clusterId);
  const failing = archiveSource(catalog, { kind: 'latest' });
  const error = (await failing.catch((thrown: unknown) => thrown)) as StoreError;
  expect(error.message).toContain('is in cold storage');
  expect((await checkArchive(await openCatalog(ARCHIVE), true)).join()).toContain('cold storage');
  behaviour.isThawed = (key) => error.suggestions.includes(`thaw s3://acme/${key}`);
  expect((await restored(ARCHIVE)).state).toEqual(world.state);
}

function issue(keyId: string): void {
  const keys = `aws_access_key_id=${keyId}\naws_secret_access_key=secret-${keyId}`;
  writeFileSync(join(world.root, 'credentials'), `[default]\n${keys}\n`);
}

const BEHAVIOURS: Record<string, [Behaviour, (bucket: MockBucket) => Promise<void>]> = {
  'renews the credentials file: the new key is used without an error': [
    { validKeyId: 'morning' },
    async ({ behaviour }) => {
      vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
      vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(world.root, 'credentials'));
      issue('morning');
      const store = await openStore(ARCHIVE);
      await store.put('a', noise(1));
      behaviour.validKeyId = 'noon';
      await expect(store.list()).rejects.toMatchObject({ failure: 'rejected' });
      issue('noon');
      await Promise.all([store.put('b', noise(1)), store.put('c', noise(1))]);
      expect(await store.list()).toHaveLength(3);
    },
  ],
  'lets the credentials in variables expire: a supervised archiver exits': [
    {},
    async ({ behaviour }) => {
      const expire = async (hasEnded: () => boolean): Promise<void> => {
        behaviour.validKeyId = 'another';
        await until(hasEnded, 'the archiver to exit');
      };
      await expect(follow(expire, { isSupervised: true })).rejects.toMatchObject({
        failure: 'expired',
        exit: 74,
      });
    },
  ],
  'lets the credentials in variables expire: any other archiver asks for a restart': [
    {},
    async ({ behaviour }) => {
      await follow(async () => {
        behaviour.validKeyId = 'another';
        await until(() => problems().length > 0, 'a problem');
        delete behaviour.validKeyId;
      });
      expect(problems()[0]).toContain('needs a restart');
    },
  ],
  'demands AES256: the error names the flag, and the variable is enough': [
    { demandedHeaders: { [SSE]: 'AES256' } },
    async () => {
      await expect(checkNewFile('s3://acme/monday')).rejects.toThrow('needs --sse');
      vi.stubEnv('OMNIKV_S3_SSE', 'AES256');
      await works();
    },
  ],
  'demands a KMS key: the flags override the variables': [
    { demandedHeaders: { [SSE]: 'aws:kms', [KMS_KEY]: 'alias/shop' } },
    async () => {
      vi.stubEnv('OMNIKV_S3_SSE', 'AES256');
      vi.stubEnv('OMNIKV_S3_SSE_KMS_KEY_ID', '');
      const key = { 'sse-kms-key-id': 'alias/shop' };
      expect(() => applyBucketFlags(key, ARCHIVE)).toThrow('needs --sse aws:kms');
      expect(() => applyBucketFlags({ sse: 'aws:kms' }, 'local')).toThrow('only to');
      applyBucketFlags({ sse: 'aws:kms', ...key }, ARCHIVE);
      await works();
    },
  ],
  'keeps versions: the archiver says so once': [{ keepsVersions: true }, saysOnceThatVersionsStay],
  'has Object Lock: every upload has a checksum': [
    { hasObjectLock: true },
    saysOnceThatVersionsStay,
  ],
  'denies deleting: --append-only never tries, and the error without it names the flag (Y28)': [
    { deniesDeletion: true },
    async (bucket) => {
      const work = () => writeUntil(() => bucket.count('PUT') > 15, 'enough objects for a merge');
      await follow(work, { isAppendOnly: true, keepMs: 100 });
      expect([bucket.count('DELETE'), problems()]).toEqual([0, []]);
      expect((await restored(ARCHIVE)).state).toEqual(world.state);
      await follow(() => writeUntil(() => problems().length > 0, 'a problem'), { keepMs: 100 });
      expect(problems()[0]).toContain('needs --append-only');
    },
  ],
  'moves objects to cold storage: a restore works after thawing just those that it names': [
    {},
    restoresAfterOneThaw,
  ],
  'lists cold objects as INTELLIGENT_TIERING: one thaw is enough as well': [
    { coldClass: 'INTELLIGENT_TIERING' },
    restoresAfterOneThaw,
  ],
  'hides that every object is cold: an archiver does not adopt an unknown archive (Y29)': [
    { coldClass: 'INTELLIGENT_TIERING' },
    async ({ behaviour, objects }) => {
      await follow(() => world.put('order', 'paid'));
      const names = [...objects.keys()];
      behaviour.isCold = (key) => !key.endsWith('.lease');
      await expect(follow()).rejects.toThrow('may be the archive of another cluster');
      expect([...objects.keys()]).toEqual(names);
    },
  ],
  'lists readable objects as GLACIER: the archiver goes on as usual': [
    { isCold: () => true, isThawed: () => true },
    async () => {
      await works();
      await follow(() => world.put('order', 'sent'));
      expect(world.events.filter(({ kind }) => kind === 'snapshot')).toHaveLength(1);
      expect(problems()).toEqual([]);
    },
  ],
  'answers 403 for a missing object': [{ deniesMissingObjects: true }, works],
  'answers 400 for a condition on parts': [{ rejectsConditionOnParts: true }, works],
  'pages only the older listing': [{ pageLength: 2, pagesOnlyOldListing: true }, listsEverything],
  'has only the older listing': [{ pageLength: 2, lacksNewListing: true }, listsEverything],
  'ignores where a listing should start': [
    { pageLength: 2, ignoresStartAfter: true },
    listsEverything,
  ],
  'rejects a start for a listing': [{ pageLength: 2, rejectsStartAfter: true }, listsEverything],
  'ignores the token of a listing: the second page is the last': [
    { pageLength: 2, ignoresToken: true },
    async (bucket) => {
      await expect(namesFrom(bucket, '')).rejects.toThrow('ignores the token');
      expect(bucket.count('LIST')).toBe(2);
    },
  ],
  'serves an endless header: the request is not repeated': [
    { hasEndlessHeader: true },
    async (bucket) => {
      await expect(namesFrom(bucket, '')).rejects.toThrow('Header overflow');
      expect(bucket.calls).toHaveLength(1);
    },
  ],
  'charges for each page: a listing skips the earlier names (Y26)': [
    { pageLength: 2 },
    async (bucket) => {
      expect([await namesFrom(bucket, 'ff'), bucket.count('LIST')]).toEqual(['ff gg', 1]);
    },
  ],
};

it.each(Object.entries(BEHAVIOURS))('a bucket %s', async (_, [behaviour, check]) => {
  const bucket = new MockBucket(behaviour);
  useS3Endpoint(await bucket.start());
  await check(bucket);
});

it('points to an endpoint that names the bucket, and stores nothing under the wrong name', async () => {
  const bucket = new MockBucket({});
  useS3Endpoint(`${await bucket.start()}/acme`);
  const written = writeFileAt('s3://acme/monday', chunksOf(noise(5)), { isBinary: true });
  await expect(written).rejects.toThrow(/the endpoint http\S+ probably names a bucket/);
  await expect(openCatalog(ARCHIVE, undefined)).rejects.toThrow('probably names a bucket');
  const read = readAll((await openStore('s3://acme')).get('monday'));
  await expect(read).rejects.toThrow('no such object; the endpoint also has the name acme');
  expect(bucket.objects.size).toBe(0);
});

it('an object is overwritten only if it raises no objection, and stays whole if the upload fails', async () => {
  useS3Endpoint(await new MockBucket({}).start());
  const url = 's3://acme/nightly';
  const check = (objection?: string) =>
    checkOverwrite(url, undefined, () => Promise.resolve(objection));
  const stored = async () => await readAll((await openStore('s3://acme')).get('nightly'));
  const options = { isBinary: true, overwrites: true };
  expect(await check()).toBe(false);
  await writeFileAt(url, chunksOf(Buffer.from('first')), { isBinary: true });
  await expect(check('it is foreign')).rejects.toThrow('not overwritten, because it is foreign');
  expect(await check()).toBe(true);
  async function* failing() {
    yield* chunksOf(LARGE);
    throw new Error('the cluster is gone');
  }
  await expect(writeFileAt(url, failing(), options)).rejects.toThrow('the cluster is gone');
  expect(String(await stored())).toBe('first');
  await writeFileAt(url, chunksOf(Buffer.from('second')), options);
  expect(String(await stored())).toBe('second');
});
