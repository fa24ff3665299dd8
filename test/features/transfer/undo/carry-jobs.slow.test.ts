import { describe, expect, it } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { FAULTS } from '../import/disturbed-cluster.ts';
import { ENDINGS, runScenario } from './interrupted-carrying.ts';

const MIN_STEP_COUNT = 30;

describe.each(FAULTS)('carrying jobs with the fault %s', (fault) => {
  it.each(ENDINGS)(
    'writes each job exactly once, wherever the command is disturbed (G95): %s',
    async (ending) => {
      const stride = fault === 'none' && ending === 'killed' ? 1 : sweep({ part: 17, whole: 1 });
      // The combinations begin at different steps, so that a part of the sweep meets most of them.
      let step = (FAULTS.indexOf(fault) * ENDINGS.length + ENDINGS.indexOf(ending)) % stride;
      const run = () =>
        runScenario({ step, fault, ending }).catch((cause: unknown) => {
          throw new Error(`at step ${step}: ${String(cause)}`, { cause });
        });
      while (await run()) step += stride;
      expect(step).toBeGreaterThanOrEqual(MIN_STEP_COUNT);
    },
  );
});
