/** The test support modules that the `kill` functions use, loaded with the mutant applied. */

import type * as Steps from '../../support/step-node.ts';
import type { Load } from '../mutant.ts';

export function loadSteps(load: Load): Promise<typeof Steps> {
  return load<typeof Steps>('test/support/step-node.ts');
}
