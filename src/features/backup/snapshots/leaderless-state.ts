/**
 * Reads the state of a cluster that has no leader because its nodes have lost files. Such a node can
 * store no promise (D50), so no election may ever succeed, although all data is still in memory.
 *
 * A node acknowledges a write only after applying it. The node that has applied the most entries
 * therefore has every write that the answering processes have acknowledged.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf } from '../../../core/base/errors.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { MEMORY_SNAPSHOT_IDX } from '../../../core/store/wire/snapshot-codec.ts';
import type { Client } from '../../../core/client/index.ts';
import { downloadSnapshot } from './download-snapshot.ts';
import type { OpenBackup } from './open-backup.ts';

const MAX_STATUS_MS = 5_000;
/** How long a request waits before the nodes are examined, and how long a leader then has to answer a read. */
const LEADER_WAIT_MS = 5_000;
const NO_LEADER = new Set<string | undefined>([
  'OMNIKV_NO_QUORUM',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_TIMEOUT',
]);

interface Members {
  /** The reports of the members that have answered. */
  readonly statuses: readonly NodeStatus[];
  readonly memberCount: number;
}

export interface StateOptions {
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly note?: ((text: string) => void) | undefined;
}

export function lacksLeader(error: unknown): boolean {
  return NO_LEADER.has(errorIdOf(error));
}

/**
 * Resolves to the error of a read once no leader answers and lost files prevent an election. While a
 * majority is intact, it keeps waiting, because only a leader is sure to have every acknowledged write.
 */
export async function awaitBlockedElection(
  connect: () => Promise<Client>,
  signal: AbortSignal,
): Promise<unknown> {
  const options = { deadlineMs: LEADER_WAIT_MS, signal };
  for (;;) {
    await sleep(LEADER_WAIT_MS, undefined, { signal });
    const client = await connect();
    try {
      if (!isElectionBlocked(await askMembers(client, options))) continue;
      await client.send(
        { kind: 'getMany', keys: [], consistency: 'linearizable', omitsValues: true },
        options,
      );
    } catch (error) {
      if (lacksLeader(error)) return error;
    } finally {
      client.close();
    }
  }
}

export function isElectionBlocked({ statuses, memberCount }: Members): boolean {
  const intactCount = statuses.filter((status) => !lacksFiles(status)).length;
  return intactCount < statuses.length && intactCount <= memberCount / 2;
}

/** Resolves to undefined unless a node reports that it holds its writes for lack of files. */
export async function downloadWithoutLeader(
  client: Client,
  { deadlineMs, signal, note }: StateOptions,
): Promise<OpenBackup | undefined> {
  const { statuses, memberCount } = await askMembers(client, { deadlineMs, signal });
  if (!statuses.some(lacksFiles)) return undefined;
  const node = statuses.reduce((a, b) => (b.appliedIdx > a.appliedIdx ? b : a)).pid;
  const file = await downloadSnapshot(client, { node, snapshotIdx: MEMORY_SNAPSHOT_IDX }, signal);
  if (file === undefined) return undefined;
  note?.(
    `no leader has answered, so this is the memory of node ${node}, the newest among ${statuses.length} of ${memberCount} nodes; it can lack the last writes only if the last leader has stopped or does not answer`,
  );
  return { name: `the state of node ${node}`, file };
}

async function askMembers(client: Client, { deadlineMs, signal }: StateOptions): Promise<Members> {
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
  return { statuses, memberCount: answers.length };
}

function lacksFiles({ conditions }: NodeStatus): boolean {
  return conditions.some(({ kind }) => kind === 'filesDamaged' || kind === 'filesDeleted');
}
