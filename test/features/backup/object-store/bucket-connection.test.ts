/** The requests are functions of the test, so nothing is sent. */

import type { S3Client } from '@aws-sdk/client-s3';
import { afterEach, expect, it, vi } from 'vitest';

import { Connection } from '../../../../src/features/backup/object-store/bucket-connection.ts';
import { useS3Endpoint } from '../../../support/s3-server.ts';

const LARGE_BYTES = 16 * 2 ** 20;

afterEach(() => void vi.unstubAllEnvs());

async function timeoutOf({ config }: S3Client): Promise<number> {
  const handler = config.requestHandler as unknown as {
    readonly configProvider: Promise<{ readonly socketTimeout: number }>;
  };
  return (await handler.configProvider).socketTimeout;
}

it.each([
  ['a reset lengthens no wait', 'ECONNRESET', 30_000],
  ['a broken pipe lengthens no wait', 'EPIPE', 30_000],
  ['a silence lengthens only the wait for large uploads', undefined, 97_109],
])('%s', async (_, code, largeMs) => {
  useS3Endpoint('http://127.0.0.1:1');
  const connection = await Connection.open('acme', { retryMs: 0 });
  const callOf = (uploadBytes: number) => ({ what: 'writing', signal: undefined, uploadBytes });
  const error = Object.assign(new Error('failed'), { name: 'TimeoutError', code });
  await expect(connection.run(callOf(LARGE_BYTES), () => Promise.reject(error))).rejects.toThrow();
  expect(await connection.run(callOf(LARGE_BYTES), timeoutOf)).toBe(largeMs);
  expect(await connection.run(callOf(1_000), timeoutOf)).toBe(30_000);
});
