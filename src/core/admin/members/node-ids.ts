/** Reserves and gives up node ids in the log's access state. The requests need the admin role. */

import { assert } from '../../base/assert.ts';
import type { Client } from '../../client/index.ts';
import { invitationOf } from '../../store/kv/model/access.ts';
import { denialError } from '../../store/kv/model/denials.ts';
import type { AccessChange } from '../../store/kv/operations/access.ts';

/**
 * Gives up nodes that are not members yet. The leader removes an invited node itself once its
 * invitation is withdrawn, so that it cannot admit the node at the same time.
 */
export async function abandonJoiningNodes(client: Client, pids: readonly number[]): Promise<void> {
  const { state } = await client.send({ kind: 'accessState' });
  for (const { id } of pids.flatMap((pid) => invitationOf(state, pid) ?? [])) {
    await changeAccess(client, { kind: 'withdraw', id });
  }
  for (const { pid, standing } of state.nodes) {
    if (standing !== 'reserved' || !pids.includes(pid)) continue;
    await changeAccess(client, { kind: 'remove', pid });
  }
}

/** Starts the log's counter of ids, which the leader of a cluster with a port would do a moment later. */
export async function recordRoster(client: Client, members: readonly number[]): Promise<void> {
  const { state } = await client.send({ kind: 'accessState' });
  if (state.lastPid === 0) await changeAccess(client, { kind: 'roster', members });
}

/**
 * Takes ids above `abovePid` from the log's counter, for nodes that `member add` creates (M15).
 * Returns undefined if the cluster does not use the network, and so has no counter.
 */
export async function reserveNodeIds(
  client: Client,
  { count, abovePid }: { readonly count: number; readonly abovePid: number },
): Promise<readonly number[] | undefined> {
  const { state } = await client.send({ kind: 'accessState' });
  if (state.lastPid === 0) return undefined;
  const pids: number[] = [];
  while (pids.length < count) {
    const reply = await changeAccess(client, { kind: 'reserve', abovePid });
    assert(reply.kind === 'reserved', 'a reservation that is not denied succeeds');
    pids.push(reply.pid);
  }
  return pids;
}

export async function changeAccess(client: Client, change: AccessChange) {
  const reply = await client.send({ kind: 'access', change }, { isOneShot: true });
  if (reply.kind === 'accessDenied') throw denialError(reply.reason);
  return reply;
}
