/** The flag `--prefix` of the commands that create a credential or a Redis user. */

import { string } from '@oclif/core/flags';
import { limitedTo, type PrefixLimit } from '../../../core/store/kv/model/access.ts';
import { withoutOverlaps } from '../../../core/store/kv/model/prefixes.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';

export function prefixFlag(description: string) {
  return string({
    description: `${description}; repeat it for several`,
    helpValue: 'PREFIX',
    multiple: true,
    multipleNonGreedy: true,
  });
}

/** Warns of the prefixes that may not mean what was intended. */
export function prefixLimitOf(
  command: string,
  given: readonly string[] | undefined,
  output: Output,
): PrefixLimit {
  // An unset shell variable must not grant all keys.
  if (given?.includes(''))
    throw usageError(command, '--prefix is empty; omit it to allow all keys');
  const kept = withoutOverlaps(given ?? ['']);
  for (const prefix of new Set(given)) {
    const quoted = JSON.stringify(prefix);
    const shorter = kept.find((each) => each !== prefix && prefix.startsWith(each));
    if (shorter !== undefined) {
      output.warn(`the prefix ${quoted} is dropped, because ${JSON.stringify(shorter)} covers it`);
    } else if (prefix.endsWith('*')) {
      const advice = /^\*+$/.test(prefix) ? 'omit --prefix to allow all keys' : 'omit the *';
      output.warn(
        `the prefix ${quoted} is not a pattern, and covers only names with a literal *; ${advice}`,
      );
    }
  }
  return limitedTo(kept);
}
