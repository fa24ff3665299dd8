/**
 * The node's side of `omnikv rescue` in its own directory. The command asks the node to stop by
 * locking `data/rescue/`. The kernel frees that lock when the command dies, and the node then runs
 * again on whichever data the directory holds.
 */

import { stat } from 'node:fs/promises';

import { RUN_FILE_CHECK_MS } from '../../../core/base/limits.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { isDirectoryHeld } from '../../../core/base/platform/held-directory.ts';
import { sleep } from '../../../core/base/platform/node/real-time.ts';

/** The command prints its result in this time after it has freed the lock. */
const LAST_WORDS_MS = 2_000;

type RescuePaths = Pick<ClusterLayout, 'rescueDirectory' | 'rescueMarkerFile'>;

/**
 * Whether a rescue is in progress, or has passed its point of no return. A node asks after it has
 * locked its data, and a rescue checks that lock after it has taken its own, so one of the two sees
 * the other.
 */
export async function isRescueUnderWay(layout: RescuePaths): Promise<boolean> {
  // If the disk hangs, these calls block a pool thread and not the event loop (R8).
  const exists = (path: string) => stat(path).then(Boolean, () => false);
  if (!(await exists(layout.rescueDirectory))) return false;
  return (await exists(layout.rescueMarkerFile)) || (await isDirectoryHeld(layout.rescueDirectory));
}

/** Calls `stop` once, when a rescue asks for it. A node with a quorum never stops for one. */
export function watchForRescue(
  layout: RescuePaths,
  hasQuorum: () => boolean,
  stop: () => void,
): void {
  const check = async (): Promise<void> => {
    const isAsked = !hasQuorum() && (await isRescueUnderWay(layout).catch(() => false));
    if (isAsked && !hasQuorum()) stop();
    else later();
  };
  const later = (): void => void setTimeout(() => void check(), RUN_FILE_CHECK_MS).unref();
  later();
}

/** Resolves when the command has finished or died. */
export async function awaitEndOfRescue({ rescueDirectory }: RescuePaths): Promise<void> {
  while (await isDirectoryHeld(rescueDirectory)) await sleep(RUN_FILE_CHECK_MS);
  await sleep(LAST_WORDS_MS);
}
