/** What an undo concludes from the records and the logs of several nodes. The bug bank uses this too. */

import assert from 'node:assert/strict';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { ClientRequestBody } from '../../../../src/core/store/wire/client-messages.ts';
import type { KeptFlushes, RecordedChange } from '../../../../src/core/store/wire/kept-flushes.ts';
import type { Client } from '../../../../src/core/client/index.ts';
import {
  flushAfterExchange,
  markFlush,
  NodesPast,
  objectionTo,
  objectionToList,
  proposeFlushes,
  stateBefore,
} from '../../../../src/features/transfer/undo/index.ts';
import { RedisWorld } from '../../redis/replica/redis-world.ts';

const NEED = { moment: { kind: 'latest' }, keepsJobs: false } as const;

/** A node has the entries for which `has` is true. An error stands for a node that rejects every request. */
type Node = (Partial<KeptFlushes> & { readonly has?: (idx: number) => boolean }) | OmnikvError;

function flushedCluster() {
  const world = new RedisWorld();
  for (const line of ['SET a 1', 'SET b 2', 'FLUSHALL']) world.write(line);
  const index = world.leader.stateMachine.appliedIdx - 1;
  for (const line of ['SET c 1', 'SET c 2', 'SET c 3']) world.write(line);
  const { appliedIdx } = world.leader.stateMachine;
  const flush: RecordedChange = {
    index,
    timeMs: 1,
    change: 'flushed',
    databases: [0],
    user: 'ada',
    credential: undefined,
    keyCount: 2,
    sizeBytes: 4,
    replacement: undefined,
    dropped: undefined,
  };
  const whole: KeptFlushes = {
    keepMs: 1_000,
    appliedIdx,
    forgottenIdx: 0,
    changes: [flush],
    known: [{ fromIdx: index, toIdx: appliedIdx }],
    omittedIdx: 0,
    spared: [],
    kept: [{ index, snapshotIdx: 0, untilMs: 1_001, hasLaterLog: true }],
    snapshotIdx: appliedIdx,
  };
  const pastOf = async (...nodes: Node[]): Promise<NodesPast> => {
    const ask = (body: ClientRequestBody) => world.answer(world.leader, world.leader.ask(body));
    const answer = (body: ClientRequestBody, node: Node = {}): unknown => {
      if (node instanceof Error) throw node;
      if (body.kind === 'members') return { members: nodes.map((_, at) => ({ pid: at + 1 })) };
      if (body.kind === 'keptFlushes') return { record: { ...whole, ...node } };
      if (body.kind !== 'logPage') return ask(body);
      return ask({ ...body, toIdx: body.fromIdx + Number(node.has?.(body.fromIdx) ?? true) });
    };
    const send = (body: ClientRequestBody, { node = 0 }) =>
      Promise.resolve().then(() => answer(body, nodes[node - 1]));
    const client = { send } as unknown as Client;
    const past = new NodesPast(
      { client, nodeClient: client, deadlineMs: 1_000, signal: new AbortController().signal },
      '',
    );
    await past.catchUp();
    return past;
  };
  const objectionOf = async (...nodes: Node[]): Promise<string> => {
    const past = await pastOf(...nodes);
    return objectionTo((await proposeFlushes(past, NEED)).listed[0]!, past, NEED)?.message ?? '';
  };
  return { index, appliedIdx, flush, whole, pastOf, objectionOf };
}

export async function proposesOnlyWhatIsKnown(): Promise<void> {
  const { index, appliedIdx, objectionOf } = flushedCluster();
  const early = { known: [{ fromIdx: index, toIdx: index + 2 }] };
  const from = (fromIdx: number) => ({
    changes: [],
    kept: [],
    known: [{ fromIdx, toIdx: appliedIdx }],
  });
  assert.equal(await objectionOf(early, from(index + 2)), '');
  assert.match(await objectionOf(early, from(index + 3)), /may have been undone/);
  assert.match(
    await objectionOf(early, new OmnikvError('OMNIKV_UNREACHABLE', 'down')),
    /node 2 did not answer/,
  );
}

export async function placesTheFlushOrDoubts(): Promise<void> {
  const { index, appliedIdx, flush, pastOf } = flushedCluster();
  const kindOf = async (exchangeIdx: number | undefined, missedIdx?: number): Promise<string> => {
    const replacement = { id: 'undo', plan: '{}' };
    const exchange = { ...flush, index: exchangeIdx!, change: 'replaced', replacement } as const;
    const changes = exchangeIdx === undefined ? [flush] : [flush, exchange];
    const known = [
      { fromIdx: 0, toIdx: missedIdx ?? appliedIdx },
      { fromIdx: (missedIdx ?? 0) + 1, toIdx: appliedIdx },
    ];
    return (await flushAfterExchange(await pastOf({ changes, known }), 'undo', undefined)).kind;
  };
  assert.equal(await kindOf(index - 1), 'found');
  assert.equal(await kindOf(index - 1, index + 1), 'found');
  assert.equal(await kindOf(undefined), 'found');
  assert.equal(await kindOf(undefined, index + 1), 'unknown');
  assert.equal(await kindOf(index + 2), 'none');
  assert.equal(await kindOf(index + 2, index + 1), 'none');
  assert.equal(await kindOf(index + 2, index + 3), 'unknown');
}

export async function saysWhatIsGone(): Promise<void> {
  const { index, flush, whole, pastOf, objectionOf } = flushedCluster();
  const dropped: Node = { kept: [], changes: [{ ...flush, dropped: 'disk' }] };
  const silent = new OmnikvError('OMNIKV_TIMEOUT', 'no answer');
  assert.match(await objectionOf(dropped), /lack of disk space/);
  assert.equal(await objectionOf(silent, {}, dropped), '');
  await assert.rejects(objectionOf({}, { forgottenIdx: index + 1 }), /forget/);
  const short = { kept: [{ ...whole.kept[0]!, hasLaterLog: false }] };
  assert.match((await pastOf(short)).records.gapAfter(index, [0])!, /dropped some of the writes/);
  assert.equal((await pastOf(short, {})).records.gapAfter(index, [0]), undefined);
}

export async function replaysEveryEntryOrFails(): Promise<void> {
  const { index, pastOf } = flushedCluster();
  const flush = { history: 0, index };
  const halves = await pastOf({ has: (idx) => idx % 2 === 0 }, { has: (idx) => idx % 2 === 1 });
  assert.notEqual((await stateBefore(halves, flush)).stateMachine.store.get('b'), undefined);
  await assert.rejects(
    stateBefore(await pastOf({ has: (idx) => idx < index - 1 }), flush),
    /is missing/,
  );
}

export function recognisesTheOtherSource(): void {
  const isUndone = (history: number, undo: object): boolean => {
    const plan = JSON.stringify({
      command: '',
      selection: { databases: [0], prefix: '', isNativeOnly: false },
      undo,
    });
    const exchange = {
      history,
      index: 20,
      timeMs: 0,
      db: 0,
      change: 'replaced',
      replacement: { id: '', plan },
    } as const;
    return markFlush({ history, index: 10, timeMs: 0, databases: [0] }, [exchange]).undone.has(0);
  };
  for (const [reader, writer] of [
    [0, 2],
    [2, 0],
    [0, 0],
  ] as const) {
    assert.equal(isUndone(reader, { history: writer, index: 10 }), true);
    assert.equal(isUndone(reader, { history: writer, index: 15 }), false);
  }
  for (const reader of [0, 2])
    assert.equal(isUndone(reader, { history: 1, index: 15, isOfEarlierLog: true }), true);
}

export async function heedsOmissionsByDatabase(): Promise<void> {
  const { index, appliedIdx, flush, pastOf } = flushedCluster();
  const need = { ...NEED, db: 0 };
  const selection = { databases: [0], prefix: '', isNativeOnly: false };
  const exchange = {
    ...flush,
    index: index + 1,
    change: 'replaced',
    replacement: { id: 'undo', plan: JSON.stringify({ command: '', selection }) },
  } as const;
  const resultOf = async (...nodes: KeptFlushes['spared'][]) => {
    const past = await pastOf(
      ...nodes.map((spared) => ({
        changes: [flush, exchange],
        omittedIdx: appliedIdx - 1,
        spared,
      })),
    );
    const proposal = await proposeFlushes(past, need);
    return {
      isProposed: objectionToList(proposal, past, need) === undefined,
      keepsJobs: past.gapAfter(proposal.listed[0]!) === undefined,
      laterFlush: (await flushAfterExchange(past, 'undo', 0)).kind,
    };
  };
  const doubtful = { isProposed: false, keepsJobs: false, laterFlush: 'unknown' };
  assert.deepEqual(await resultOf([]), doubtful);
  assert.deepEqual(await resultOf([{ db: 1, omittedIdx: 0 }]), doubtful);
  assert.deepEqual(await resultOf([], [{ db: 0, omittedIdx: 0 }]), {
    isProposed: true,
    keepsJobs: true,
    laterFlush: 'none',
  });
}

export async function listsEachDatabase(): Promise<void> {
  const { flush, pastOf } = flushedCluster();
  const changes = Array.from({ length: 30 }, (_, index) => ({
    ...flush,
    index,
    timeMs: index * 3_600_000,
    databases: [index < 4 ? 0 : 1],
    sizeBytes: [1, 5, 2, 1][index] ?? 100,
  }));
  const { listed } = await proposeFlushes(await pastOf({ changes }), NEED);
  assert.deepEqual(
    listed.slice(0, 4).map(({ index }) => index),
    [1, 3, 4, 20],
  );
}
