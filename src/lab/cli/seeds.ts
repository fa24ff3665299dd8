/**
 * Seed flags. A seed has 64 bits, is given in decimal or as 0x…, and is printed as 0x and 16
 * digits.
 */

import { custom, option } from '@oclif/core/flags';
import { OmnikvError } from '../../core/base/errors.ts';
import { nodeRandom } from '../../core/base/platform/node/node-random.ts';
import { FEATURES } from '../simulator/base/features.ts';
import { formatSeed, parseSeed, randomOf } from '../simulator/base/seed.ts';
import { quoteForMessage } from '../../cli/terminal/output.ts';

export function seedFlag(options: { readonly name: string; readonly description: string }) {
  const { name, description } = options;
  return custom<bigint>()({
    description,
    helpValue: 'N',
    parse: async (text) => {
      const seed = parseSeed(text);
      if (seed !== undefined) return await Promise.resolve(seed);
      const message = `--${name} ${quoteForMessage(text)}: a seed is 0 to 2^64 - 1, or 0x and up to 16 hex digits`;
      throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [`--${name} 42`] });
    },
  });
}

/** The features of a simulated run, which its seed would otherwise draw. */
export function featuresFlag() {
  return option({ options: [...FEATURES, 'none'] as const, multiple: true, delimiter: ',' })({
    description: 'exactly these features, separated by commas (random)',
    helpValue: 'LIST',
  });
}

export function drawSeed(): bigint {
  return new DataView(nodeRandom.bytes(8).buffer).getBigUint64(0);
}

export { formatSeed, randomOf };
