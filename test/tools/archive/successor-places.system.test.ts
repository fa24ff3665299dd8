import { afterEach, it, vi } from 'vitest';

import { MockBucket } from '../../support/mock-bucket.js';
import { useS3Endpoint } from '../../support/s3-server.js';
import { checkPointers, checkPointersInDirectory } from './pointer-scenarios.js';

afterEach(() => void vi.unstubAllEnvs());

it("makes a reader choose between a directory's archives", checkPointersInDirectory);

it.each(['s3://acme/shop', 's3://acme'])(
  'makes a reader choose between those of %s',
  async (root) => {
    useS3Endpoint(await new MockBucket({}).start());
    await checkPointers(root);
  },
);
