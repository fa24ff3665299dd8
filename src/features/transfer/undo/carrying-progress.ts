/** The cluster's record of which jobs of a plan are still to be carried (G95). */

import * as z from 'zod/mini';
import { OmnikvError } from '../../../core/base/errors.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import type { Client } from '../../../core/client/index.ts';
import { accepted, clusterExchange } from '../../redis/key-readers/index.ts';
import type { CarryingPlan, PlannedJob } from './plan-carrying.ts';

export const UNRESERVED = 0;

const PROGRESS = z.object({
  digest: z.string(),
  /** For each counter of the plan, the first of the ids for the carried jobs, or `UNRESERVED`. */
  firstIds: z.array(z.int()),
  /** The ranges of the plan's positions that are still to be dealt with. Their ends are exclusive. */
  pending: z.array(z.tuple([z.int(), z.int()])),
  /** The positions of the jobs that were left out, because a key that they need was in use. */
  blocked: z.array(z.tuple([z.int(), z.enum(['idTaken', 'unknownLayout'])])),
  /** Release 0.7.0 has dealt with the jobs below this position, and has also carried those that lose state. */
  formerCount: z.optional(z.int()),
});

export type Progress = z.infer<typeof PROGRESS>;

/** Returns the stored record, which is empty at first. */
export async function readProgress(client: Client, id: string): Promise<string> {
  const [answer] = await clusterExchange(client, {})(0, [HIDDEN.readProgress.encode([id])]);
  return accepted(HIDDEN.readProgress, answer, '--keep-jobs');
}

export function parseProgress(
  record: string,
  { digest, formerDigest, jobs, counters }: CarryingPlan,
): Progress {
  if (record === '') {
    const firstIds = counters.map(() => UNRESERVED);
    return { digest, firstIds, pending: [[0, jobs.length]], blocked: [] };
  }
  // Release 0.7.0 stores only the first pending position, as in `test/features/transfer/undo/carrying-steps.test.ts`.
  const stored = JSON.parse(record) as { readonly position?: unknown };
  const progress = PROGRESS.safeParse({
    pending: [[stored.position, jobs.length]],
    formerCount: stored.position,
    ...stored,
  }).data;
  if (progress?.digest === digest) return progress;
  if (stored.position !== undefined && progress?.digest === formerDigest) {
    const firstIds = counters.map((_, at) => progress.firstIds[at] ?? UNRESERVED);
    return { ...progress, digest, firstIds };
  }
  throw new OmnikvError(
    'OMNIKV_OPERATIONS_FAILED',
    'an earlier run has found other jobs to carry',
    {
      suggestions: ['Use the release of omnikv that began to carry them.'],
    },
  );
}

export function isPending({ pending }: Progress, position: number): boolean {
  return pending.some(([from, to]) => from <= position && position < to);
}

/** Removes a range of positions from the pending ones. */
export function settle(progress: Progress, from: number, to: number): Progress {
  const rest = progress.pending.flatMap(([start, end]): Progress['pending'] => [
    [start, Math.min(end, from)],
    [Math.max(start, to), end],
  ]);
  return { ...progress, pending: rest.filter(([start, end]) => start < end) };
}

/** Returns the jobs that a record leaves to be carried. */
export function jobsToCarry(plan: CarryingPlan, record: string): PlannedJob[] {
  const progress = parseProgress(record, plan);
  return plan.jobs.filter(({ fate }, at) => fate === 'carried' && isPending(progress, at));
}
