/**
 * Keeps `stop` and `restart` from ending a node whose data is only in its process, because its files
 * were deleted or damaged and it has not written them again. A node that does not answer can still be
 * stopped, since a stop may be the only remedy for it.
 */

import { unlink, writeFile } from 'node:fs/promises';

import { advice, again, omnikv, type Advice } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { nowMs, sleep } from '../../base/platform/node/real-time.ts';
import { unsavedDataOf, type UnsavedData } from '../../admin/status/unsaved-data.ts';
import { NodeContact } from '../../admin/nodes/node-contact.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { manage } from './local-cluster.ts';

/** How long a node may take to answer, to check one more segment, and to overcome a repair's obstacle. */
const WAIT_MS = 3_000;
/** How long a node may take to verify or rewrite a changed file, such as a large snapshot. */
const WORK_MS = 30_000;
const POLL_MS = 20;

/** Throws `OMNIKV_UNSAVED_DATA` if one of these nodes could not start again from its files. */
export async function requireSavedData(cluster: Cluster, pids: readonly number[]): Promise<void> {
  const contact = new NodeContact(manage(cluster));
  const check = async (pid: number): Promise<readonly UnsavedData[]> => {
    const request = cluster.layout.verifyRequestFile(pid);
    // A read-only disk must not prevent a stop. The node then runs its ordinary check.
    await writeFile(request, '', { flag: 'wx', mode: 0o600 }).catch(() => undefined);
    return await findUnsaved(contact, pid).finally(() => unlink(request).catch(() => undefined));
  };
  const answers = await Promise.all(pids.map(check)).finally(() => contact.close());
  const found = answers.flat();
  if (found.length === 0) return;
  const causes = found.map(({ pid, text }) => `node ${pid}: ${text}`).join('; ');
  const message = `a stop would discard data that is only in memory (${causes})`;
  throw new OmnikvError('OMNIKV_UNSAVED_DATA', message, { suggestions: waysOut(found) });
}

/** A check that makes no progress and has seen no change passes, because the disk may be stalled. */
export async function findUnsaved(
  contact: Pick<NodeContact, 'askOne'>,
  pid: number,
  now: () => number = nowMs,
): Promise<readonly UnsavedData[]> {
  const startedAtMs = now();
  let limitMs = WAIT_MS;
  let rereadCount: number | undefined;
  let found: readonly UnsavedData[] = [];
  for (let waitedMs = 0; waitedMs < limitMs; waitedMs = now() - startedAtMs) {
    const { status } = await contact.askOne(pid, WAIT_MS);
    if (status === undefined) break;
    found = unsavedDataOf(status);
    const isVerifying = found.length === 0 && status.isVerifyingChange === true;
    if (isVerifying)
      found = [
        { pid, text: 'a data file has changed, and is still being verified', canHeal: true },
      ];
    const isRepairing = status.conditions.some(
      (each) => each.kind === 'filesDeleted' && each.obstacle === undefined,
    );
    const isWorking = (isVerifying || isRepairing) && waitedMs < WORK_MS;
    if (status.rereadSegmentCount !== rereadCount || isWorking)
      limitMs = now() - startedAtMs + WAIT_MS;
    rereadCount = status.rereadSegmentCount;
    // A file may have been deleted just before this command, after the node's last check.
    const isCurrent = (status.fileCheckAgeMs ?? 0) <= waitedMs;
    if (isCurrent && found.every(({ canHeal }) => !canHeal)) break;
    await sleep(POLL_MS);
  }
  return found;
}

function waysOut(found: readonly UnsavedData[]): Advice[] {
  const heal = advice`A node writes its files again by itself. If its disk is full, free some space outside data/. Then: ${again()}`;
  return [
    ...(found.every(({ canHeal }) => canHeal) ? [heal] : []),
    advice`To save all data, name a file on a disk with free space: ${omnikv`backup FILE`}`,
    advice`To go on anyway, after which the node must be replaced or the cluster restored: ${again({ force: true })}`,
  ];
}
