/** Clusters with an archive, whose archiver a test watches as a user does, through `status --json`. */

import { onTestFinished, vi } from 'vitest';

import type { BackupOverview } from '../../src/features/backup/admin/backup-overview.ts';
import type { CliOptions } from './cli.ts';
import { MockBucket, type Behaviour } from './mock-bucket.ts';
import { S3_KEYS, useS3Endpoint } from './s3-server.ts';
import { testCluster, type TempCluster } from './temp-cluster.ts';
import { pace, until } from './until.ts';

/** Disposes of the clusters in this order, because one may write its archive into a later one. */
export async function discard(...clusters: readonly TempCluster[]): Promise<void> {
  for (const cluster of clusters) await cluster.dispose();
}

/** An empty directory for one test, with space beside it for an archive. */
export function newCluster(): TempCluster {
  return testCluster('c');
}

/** Points the AWS variables at a new mock until the test ends. A cluster that is created later ends first. */
export async function useBucket(behaviour: Behaviour = {}) {
  const bucket = new MockBucket(behaviour);
  const endpoint = await bucket.start();
  useS3Endpoint(endpoint);
  onTestFinished(() => void vi.unstubAllEnvs());
  return { bucket, endpoint };
}

/** The lines of a file of credentials. */
export function keysOf(id: string): string {
  return `AWS_ACCESS_KEY_ID=${id}\nAWS_SECRET_ACCESS_KEY=${S3_KEYS.secretKey}\n`;
}

/** Repeats a command until one of its streams has the text, and returns both. */
export function untilPrinted(
  cluster: TempCluster,
  words: readonly string[],
  text: string | RegExp,
  options: CliOptions = {},
): Promise<string> {
  let output = '';
  const ask = async () => {
    if (output !== '') await pace();
    const { stdout, stderr } = await cluster.run(words, options);
    output = stdout + stderr;
    return (typeof text === 'string' ? output.includes(text) : text.test(output)) && output;
  };
  return until(ask, () => `${text} from omnikv ${words.join(' ')}:\n${output}`);
}

export async function backupIn(cluster: TempCluster): Promise<BackupOverview> {
  return (await cluster.json('status', '--timeout', '5s')).backup as BackupOverview;
}

/** Waits until an archiver other than `oldPid` is in that state, and returns its process. */
export async function untilArchiver(
  cluster: TempCluster,
  state: string,
  oldPid?: number,
): Promise<number> {
  let seen: BackupOverview['archiver'] = null;
  const ask = async () => {
    if (seen !== null) await pace();
    seen = (await backupIn(cluster)).archiver;
    return seen?.state === state && seen.osPid !== oldPid && (seen.osPid ?? Number.NaN);
  };
  return await until(ask, () => `an archiver that is ${state}: ${JSON.stringify(seen)}`, 120_000);
}
