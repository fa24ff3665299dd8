import { CHAOS_KINDS, parseChaosKinds, type ChaosKind } from '../faults/chaos-draws.ts';
import { usageError } from '../../cli/base/to-omnikv-error.ts';
import { quoteForMessage } from '../../cli/terminal/output.ts';

/** Parses the value of `--mix`. Throws `OMNIKV_USAGE`. */
export function mixOf(command: string, text: string): readonly ChaosKind[] {
  const mix = parseChaosKinds(text);
  if (mix !== undefined) return mix;
  throw usageError(command, `--mix ${quoteForMessage(text)}: it lists ${CHAOS_KINDS.join(', ')}`);
}
