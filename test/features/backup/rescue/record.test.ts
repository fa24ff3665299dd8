import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

import type { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { readRecord } from '../../../../src/features/backup/rescue/record.ts';

it('reads every field of the record that release 0.8.0 writes', () => {
  const rescueRecordFile = fileURLToPath(
    new URL('../../../fixtures/rescued.json', import.meta.url),
  );
  expect(readRecord({ rescueRecordFile } as ClusterLayout)).toEqual(
    JSON.parse(readFileSync(rescueRecordFile, 'utf8')),
  );
});
