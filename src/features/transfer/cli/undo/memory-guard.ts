/**
 * Ends an undo before the kernel does. The command holds a second copy of the store, and in a node's pod
 * or container both count under one limit. The kernel would then kill the node, or all of its processes.
 *
 * The guard measures instead of predicting, because the nodes stage the keys in memory that the flush
 * may or may not have returned to the system. An undo that fits therefore always runs.
 */

import { advice, again, elsewhere, omnikv } from '../../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../../core/base/errors.ts';
import { machine } from '../../../../core/base/platform/machine.ts';
import type { GroupMemory } from '../../../../core/base/platform/linux/control-group.ts';
import type { Interruption } from '../../../../cli/terminal/interruption.ts';

const MiB = 1_024 * 1_024;
const CHECK_MS = 10;
/** What the command and the node may still allocate between the last check and the end of the command. */
const MARGIN_BYTES = 16 * MiB;

/** `work` calls its argument as soon as the keys are replaced. */
export async function guardingMemory<Result>(
  interruption: Pick<Interruption, 'abort'>,
  work: (onReplaced: () => void) => Promise<Result>,
  measure: () => GroupMemory | undefined = machine.newGroupMemoryGauge(),
): Promise<Result> {
  let shortage: GroupMemory | undefined;
  let isReplaced = false;
  const timer = setInterval(() => {
    const memory = measure();
    if (memory === undefined) clearInterval(timer);
    if (memory === undefined || memory.freeBytes >= MARGIN_BYTES) return;
    shortage = memory;
    clearInterval(timer);
    interruption.abort('too little memory');
  }, CHECK_MS).unref();
  try {
    return await work(() => (isReplaced = true));
  } catch (error) {
    // An exchange without a reply may have replaced the keys, as its own error says.
    if (shortage === undefined || errorIdOf(error) === 'OMNIKV_UNKNOWN_OUTCOME') throw error;
    throw lacksMemory(shortage, isReplaced, error);
  } finally {
    clearInterval(timer);
  }
}

function lacksMemory(
  { limitBytes }: GroupMemory,
  isReplaced: boolean,
  cause: unknown,
): OmnikvError {
  const problem = `the undo holds a copy of the keys, which does not fit into the ${Math.round(limitBytes / MiB)} MiB of memory that this container or service may use`;
  const suggestions = [
    advice`Run it where it has memory of its own, such as in the archiver's pod or on another host. To let a host connect, run this here, and the printed join command there: ${omnikv`invite admin undo`}`,
    advice`Then, on that host: ${elsewhere(again({ dir: false }))}`,
    'Or raise the limit, as with memory in the values of the Helm chart, and repeat the command. The nodes keep a flush through a restart.',
  ];
  return isReplaced
    ? new OmnikvError(
        'OMNIKV_PARTLY_DONE',
        `the keys are replaced, but the rest is not done: ${problem}`,
        { suggestions, cause },
      )
    : new OmnikvError('OMNIKV_PROCESS_LIMIT', `nothing was replaced: ${problem}`, {
        suggestions,
        cause,
      });
}
