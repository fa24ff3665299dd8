import { afterEach, it, vi } from 'vitest';

import { MockBucket } from '../../../support/mock-bucket.ts';
import { useS3Endpoint } from '../../../support/s3-server.ts';
import { checkPointers, checkPointersInDirectory } from './pointer-scenarios.ts';

afterEach(() => void vi.unstubAllEnvs());

it(
  'a reader must select a cluster if a directory has the archives of several',
  checkPointersInDirectory,
);

it.each(['s3://acme/shop', 's3://acme'])(
  'a reader must select a cluster if %s has the archives of several',
  async (root) => {
    useS3Endpoint(await new MockBucket({}).start());
    await checkPointers(root);
  },
);
