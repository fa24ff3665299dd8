import { describe, expect, it } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { FAULTS } from './disturbed-cluster.ts';
import { ENDINGS, runAtEachStep } from './interrupted-replacement.ts';

const MIN_STEP_COUNT = 24;

describe.each(FAULTS)('a replacement with the fault %s', (fault) => {
  it.each(ENDINGS)(
    'reports the truth at any step, and its repeat loses no write (G78, G79): %s',
    async (ending) => {
      const isPlainKill = fault === 'none' && ending === 'killed';
      const stride = isPlainKill ? 1 : sweep({ part: 13, whole: 1 });
      // The combinations begin at different steps, so that a part of the sweep meets all of them.
      const first = (FAULTS.indexOf(fault) * ENDINGS.length + ENDINGS.indexOf(ending)) % stride;
      const count = await runAtEachStep({ fault, ending }, { first, stride });
      expect(count).toBeGreaterThanOrEqual(Math.floor(MIN_STEP_COUNT / stride));
    },
  );
});
