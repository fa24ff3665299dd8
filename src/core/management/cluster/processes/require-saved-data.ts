/**
 * Keeps `stop` and `restart` from ending a node whose data is only in its process, because its files
 * were deleted or damaged and it has not written them again. A node that does not answer can still be
 * stopped, since a stop may be the only remedy for it.
 */

import { advice, again, omnikv, type Advice } from '../../../base/advice/index.js';
import { OmnikvError } from '../../../base/errors.js';
import { nowMs, sleep } from '../../../io/platform/node/real-time.js';
import { unsavedDataOf, type UnsavedData } from '../../admin/status/unsaved-data.js';
import { NodeContact } from '../../admin/nodes/node-contact.js';
import type { Cluster } from '../directory/find-cluster.js';
import { manage } from './local-cluster.js';

/** How long a node may take to answer, to check its files, and to finish a repair. */
const WAIT_MS = 3_000;
const POLL_MS = 20;

/** Throws `OMNIKV_UNSAVED_DATA` if one of these nodes could not start again from its files. */
export async function requireSavedData(cluster: Cluster, pids: readonly number[]): Promise<void> {
  const contact = new NodeContact(manage(cluster));
  const answers = await Promise.all(pids.map((pid) => findUnsaved(contact, pid))).finally(() =>
    contact.close(),
  );
  const found = answers.flat();
  if (found.length === 0) return;
  const causes = found.map(({ pid, text }) => `node ${pid}: ${text}`).join('; ');
  const message = `a stop would discard data that is only in memory (${causes})`;
  throw new OmnikvError('OMNIKV_UNSAVED_DATA', message, { suggestions: waysOut(found) });
}

async function findUnsaved(contact: NodeContact, pid: number): Promise<readonly UnsavedData[]> {
  const startedAtMs = nowMs();
  let found: readonly UnsavedData[] = [];
  for (let waitedMs = 0; waitedMs < WAIT_MS; waitedMs = nowMs() - startedAtMs) {
    const { status } = await contact.askOne(pid, WAIT_MS);
    if (status === undefined) break;
    found = unsavedDataOf(status);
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
