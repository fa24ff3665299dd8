import { join } from 'node:path';
import { expect, it } from 'vitest';

import { openCatalog } from '../../../../src/features/backup/archive/index.ts';

it('says that the directory of an archive does not exist, as on a disk that is not mounted', async () => {
  const path = join(import.meta.dirname, 'absent');
  await expect(openCatalog(path)).rejects.toMatchObject({
    code: 'OMNIKV_DATA_MISSING',
    message: `${path} does not exist`,
  });
});
