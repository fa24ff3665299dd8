/**
 * Reads the state of a cluster that has no leader because its nodes have lost files. Such a node can
 * store no promise (D50), so no election may ever succeed, although all data is still in memory.
 *
 * A node acknowledges a write only after applying it. The node that has applied the most entries
 * therefore has every write that the answering processes have acknowledged.
 */

import type { NodeStatus } from '../../logic/wire/node-status.js';
import { MEMORY_SNAPSHOT_IDX } from '../../logic/wire/snapshot-codec.js';
import type { Client } from '../../runtime/client/index.js';
import { downloadSnapshot } from './download-snapshot.js';
import type { OpenBackup } from './open-backup.js';

const MAX_STATUS_MS = 5_000;

export interface StateOptions {
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly note?: ((text: string) => void) | undefined;
}

/** Resolves to undefined unless a node reports that it holds its writes for lack of files. */
export async function downloadWithoutLeader(
  client: Client,
  { deadlineMs, signal, note }: StateOptions,
): Promise<OpenBackup | undefined> {
  const options = { deadlineMs: Math.min(deadlineMs, MAX_STATUS_MS), signal };
  const known = await client.send({ kind: 'members' }, options).catch(() => undefined);
  const answers = await Promise.allSettled(
    (known?.members ?? []).map(({ pid: node }) =>
      client.send({ kind: 'status' }, { ...options, node }),
    ),
  );
  const statuses = answers.flatMap((answer) =>
    answer.status === 'fulfilled' ? (JSON.parse(answer.value.json) as NodeStatus) : [],
  );
  const conditions = statuses.flatMap((status) => status.conditions ?? []);
  if (!conditions.some(({ kind }) => kind === 'filesDamaged' || kind === 'filesDeleted'))
    return undefined;
  const node = statuses.reduce((a, b) => (b.appliedIdx > a.appliedIdx ? b : a)).pid;
  const file = await downloadSnapshot(client, { node, snapshotIdx: MEMORY_SNAPSHOT_IDX }, signal);
  if (file === undefined) return undefined;
  note?.(
    `no leader has answered, so this is the memory of node ${node}, the newest among ${statuses.length} of ${answers.length} nodes; it can lack the last writes only if the last leader has stopped or does not answer`,
  );
  return { name: `the state of node ${node}`, file };
}
