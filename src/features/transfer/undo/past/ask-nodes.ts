/** Collects the nodes' records of recent flushes, and makes the nodes forget them. */

import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf } from '../../../../core/base/errors.ts';
import type { Client } from '../../../../core/client/index.ts';
import { readAppliedIdx } from '../../../redis/key-readers/index.ts';
import { NodeRecords, type NodeAnswer } from './node-records.ts';

export interface NodeAccess {
  /** For requests to the leader. It may outlast an election. */
  readonly client: Pick<Client, 'send'>;
  /** For requests to one node. It must fail if that node is down, so that another one is asked. */
  readonly nodeClient: Pick<Client, 'send'>;
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

/** How long a node may take to answer, and to apply what the leader has. */
const ANSWER_MS = 10_000;
/** How much longer the other nodes get once the answers are sufficient. They may know of an earlier flush. */
const GRACE_MS = 500;
const POLL_MS = 100;

/** Throws OMNIKV_NOT_ALLOWED unless the caller is an admin. */
export async function askNodes(
  { client, nodeClient, deadlineMs, signal }: NodeAccess,
  isSufficient: (records: NodeRecords) => boolean,
): Promise<NodeRecords> {
  const appliedIdx = await readAppliedIdx(client, { deadlineMs, signal });
  const { members } = await client.send({ kind: 'members' }, { deadlineMs, signal });
  const answers = new Map<number, NodeAnswer>(members.map(({ pid }) => [pid, 'silent']));
  const ending = new AbortController();
  const timers = [setTimeout(() => ending.abort(), ANSWER_MS)];
  const options = { deadlineMs: ANSWER_MS, signal: AbortSignal.any([signal, ending.signal]) };
  const ask = async (node: number): Promise<void> => {
    try {
      for (;;) {
        const { record } = await nodeClient.send({ kind: 'keptFlushes' }, { ...options, node });
        answers.set(node, record);
        if (record.appliedIdx >= appliedIdx) break;
        await sleep(POLL_MS, undefined, { signal: options.signal });
      }
      if (isSufficient(new NodeRecords(answers, appliedIdx)))
        timers.push(setTimeout(() => ending.abort(), GRACE_MS));
    } catch (error) {
      if (options.signal.aborted) return;
      const code = errorIdOf(error);
      if (code === undefined || code === 'OMNIKV_NOT_ALLOWED') throw error;
    }
  };
  try {
    await Promise.all(members.map(({ pid }) => ask(pid)));
  } finally {
    ending.abort();
    for (const timer of timers) clearTimeout(timer);
  }
  signal.throwIfAborted();
  return new NodeRecords(answers, appliedIdx);
}

/** Makes the nodes forget all flushes so far. Returns those that have not confirmed it, and will learn it from the log (Y53). */
export async function forgetFlushes(
  access: NodeAccess,
  { appliedIdx: beforeIdx }: NodeRecords,
): Promise<number[]> {
  const { client, deadlineMs, signal } = access;
  await client.send({ kind: 'forgetFlushes', beforeIdx }, { deadlineMs, signal });
  const { answers } = await askNodes(access, () => false);
  const isPending = (answer: NodeAnswer): boolean =>
    answer === 'silent' || answer.forgottenIdx < beforeIdx;
  return [...answers].flatMap(([node, answer]) => (isPending(answer) ? node : []));
}
