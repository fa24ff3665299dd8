/** An S3 server for the drills, which the pods reach at the bridge's address. It is SeaweedFS. */

import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';

import { BRIDGE, until } from './control-plane.js';

export const BUCKET = 'acme-backups';

/** Returns the variables that a client needs, and a function that stops the server. */
export async function startBucket(plane) {
  const keys = { accessKey: 'test-access-key', secretKey: 'test-secret-key' };
  const dir = mkdtempSync(join(plane.directory, 'bucket-'));
  const config = join(plane.directory, 's3.json');
  writeFileSync(
    config,
    JSON.stringify({ identities: [{ name: 'test', credentials: [keys], actions: ['Admin'] }] }),
  );
  const flags = {
    ip: BRIDGE,
    'ip.bind': BRIDGE,
    dir,
    'master.telemetry': false,
    'master.peers': 'none',
    'master.volumeSizeLimitMB': 256,
    'volume.max': 32,
    'filer.localSocket': 'filer.sock',
    s3: true,
    's3.port': 8333,
    's3.config': config,
    's3.localSocket': 's3.sock',
    's3.port.iceberg': 0,
  };
  const server = plane.serve('weed', flags, ['-logtostderr', 'server']);
  const [endpoint, region] = [`http://${BRIDGE}:8333`, 'us-east-1'];
  const credentials = { accessKeyId: keys.accessKey, secretAccessKey: keys.secretKey };
  const client = new S3Client({ endpoint, region, credentials, forcePathStyle: true });
  await until('SeaweedFS', async () => {
    await client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => undefined);
    return await client.send(new PutObjectCommand({ Bucket: BUCKET, Key: 'ready', Body: 'yes' }));
  });
  const variables = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: keys.accessKey,
    AWS_SECRET_ACCESS_KEY: keys.secretKey,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  return { variables, stop: () => server.kill('SIGKILL') };
}
