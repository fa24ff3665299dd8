/** `omnikv undo --forget`, for a flush that was meant to erase. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { forgetFlushes, markFlush, NodesPast } from '../../undo/index.ts';
import { ask, canAsk } from '../../../../cli/terminal/ask.ts';
import type { JsonObject } from '../../../../cli/terminal/output.ts';
import { runStep } from '../../../../cli/terminal/progress.ts';
import { noteFlushes } from './render-flushes.ts';
import { accessOf, clusterTimeOf, type UndoContext } from './undo-context.ts';

const SHOWN_COUNT = 10;

/** Returns the JSON result. */
export async function runForget(context: UndoContext): Promise<JsonObject> {
  const { flags, cluster, output } = context;
  const nodes = new NodesPast(accessOf(context), cluster.clusterId);
  await runStep(output, 'asking the nodes', () => nodes.catchUp());
  const { records } = nodes;
  const { flushes } = records;
  const shown = flushes.slice(-SHOWN_COUNT).map((flush) => markFlush(flush, records.changes));
  if (shown.length > 0) noteFlushes(output, shown, nodes, await clusterTimeOf(context));
  const what = `${flushes.length} ${flushes.length === 1 ? 'flush' : 'flushes'}`;
  if (flags['dry-run'] === true) {
    output.line(`would forget ${what}`);
    return { forgotten: flushes.length, pendingNodes: [], dryRun: true };
  }
  // A node that is down may have a flush of which the others do not know, so even an empty list goes on.
  if (flags.yes !== true) await confirm(nodes, context);
  const pendingNodes = await runStep(output, 'forgetting', () =>
    forgetFlushes(accessOf(context), records),
  );
  output.line(`forgot ${what}`);
  for (const node of pendingNodes)
    output.note(`node ${node} has not confirmed it, and forgets when it has caught up`);
  output.note(
    "flushed values stay in a node's current log and snapshot until later writes replace those files, and in archives, backups and the files that an undo has saved",
  );
  return { forgotten: flushes.length, pendingNodes, dryRun: false };
}

async function confirm(nodes: NodesPast, { output, interruption }: UndoContext): Promise<void> {
  if (!canAsk(output)) {
    throw new OmnikvError(
      'OMNIKV_USAGE',
      'nothing was forgotten, because there is no terminal to ask on',
      {
        suggestions: [advice`To give up the undo of all flushes so far: ${again({ yes: true })}`],
      },
    );
  }
  const question = 'Forget all flushes so far? Only an archive can undo them afterwards. [y/N] ';
  interruption.begin();
  if (!(await ask(question, interruption.signal).finally(() => interruption.end())))
    throw new OmnikvError('OMNIKV_INTERRUPTED', 'nothing was forgotten: the answer was not yes');
  // The question may have been open for long.
  const { appliedIdx } = nodes.records;
  await nodes.catchUp();
  if (nodes.records.flushes.some(({ index }) => index >= appliedIdx)) {
    throw new OmnikvError(
      'OMNIKV_INTERRUPTED',
      'nothing was forgotten, because there was another flush meanwhile',
      { suggestions: [again()] },
    );
  }
}
