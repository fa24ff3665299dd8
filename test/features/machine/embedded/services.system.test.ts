/** What a service needs of `replicate`: errors, the time, a feed, and the status without a quorum. */

import { chmodSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { defineCommandMachine, statusOf, type CommandNode } from '../../../../src/index.ts';
import { notes } from '../state/machines.ts';
import { ROOT } from '../../../style/sources.ts';
import { until } from '../../../support/until.ts';
import { all, closeAll, list, testNodes, withCode } from './nodes.ts';

class Conflict extends Error {
  readonly status = 409;
}

class SeatTaken extends Conflict {
  readonly holder: { readonly name: string; readonly since: Date };
  override readonly name = 'SeatTaken';
  readonly onRetry = () => undefined;

  constructor(holder: { readonly name: string; readonly since: Date }) {
    super(`${holder.name} has the seat`);
    this.holder = holder;
  }

  get code(): string {
    return `SEAT_${this.status}`;
  }
}

class RowClosed extends Conflict {}

const seats = defineCommandMachine({
  name: 'seats/1',
  errors: [SeatTaken, Conflict],
  initial: () => ({ holder: { name: 'ada', since: new Date(7) }, untilMs: Infinity }),
  commands: {
    take: ({ holder }) => {
      throw new SeatTaken(holder);
    },
    raise: (_state, { what }: { what: string }) => {
      const large = Object.assign(new Error('large'), { body: 'x'.repeat(2 ** 20), code: 7 });
      throw { row: new RowClosed('closed'), type: new TypeError('bug'), large }[what] ?? { what };
    },
    hold: (state, { forMs }: { forMs: number }, { nowMs }) => (state.untilMs = nowMs + forMs),
    time: (_state, _command, { nowMs, wallMs }) => ({ nowMs, wallMs }),
  },
});

async function startSeats() {
  const nodes = await testNodes().startThree('seats', { machine: seats as never });
  const leader = await until(() => nodes.find((node) => node.isLeader), 'a leader');
  const follower: unknown = nodes.find((node) => node !== leader);
  return follower as CommandNode<ReturnType<typeof seats.initial>, typeof seats.commands>;
}

async function take<Item>(feed: AsyncIterator<Item>, count: number): Promise<Item[]> {
  const items: Item[] = [];
  while (items.length < count) items.push((await feed.next()).value as Item);
  return items;
}

it('a rejection on a follower has the class, code and fields of what apply threw', async () => {
  const node = await startSeats();
  const causeOf = async (command: object): Promise<unknown> => {
    const error = (await node.submit(command as never).catch((thrown) => thrown)) as Error;
    expect(error).toMatchObject({ code: 'OMNIKV_COMMAND_FAILED' });
    return error.cause;
  };
  const taken = await causeOf({ type: 'take' });
  expect(taken).toBeInstanceOf(SeatTaken);
  expect(taken).toMatchObject({ name: 'SeatTaken', message: 'ada has the seat' });
  const holder = { name: 'ada', since: new Date(7) };
  const fields = { code: 'SEAT_409', name: 'SeatTaken', status: 409, holder };
  expect({ ...(taken as object) }).toEqual(fields);
  expect(await causeOf({ type: 'raise', what: 'row' })).toBeInstanceOf(Conflict);
  expect(await causeOf({ type: 'raise', what: 'type' })).toBeInstanceOf(TypeError);
  expect({ ...((await causeOf({ type: 'raise', what: 'large' })) as object) }).toEqual({ code: 7 });
  expect(await causeOf({ type: 'raise', what: 'value' })).toEqual({ what: 'value' });
  expect(await causeOf({ type: 'mistyped' })).toMatchObject({ code: 'OMNIKV_USAGE' });
});

it('the time of a query advances in an idle log, and the next command sees no earlier one', async () => {
  const node = await startSeats();
  const untilMs = await node.submit({ type: 'hold', forMs: 300 });
  // A follower may get the reply before it applies the command. A read waits for that, unlike `status`.
  const holdIdx = await node.read((_state, { index }) => index);
  const seen = await node.waitFor((state, { nowMs }) => nowMs >= state.untilMs && { nowMs });
  expect(seen.nowMs).toBeGreaterThanOrEqual(untilMs);
  expect(await node.read((_state, { index }) => index)).toBe(holdIdx);
  for (let count = 0; count < 20; count++) {
    const read = await node.read((_state, { nowMs, wallMs }) => ({ nowMs, wallMs }));
    const next = await node.submit({ type: 'time' });
    expect([next.nowMs >= read.nowMs, next.wallMs >= read.wallMs]).toEqual([true, true]);
  }
});

describe('the feed', () => {
  it('yields each command once and in order, across a restart and a change of leader (F19)', async () => {
    const { start, startThree } = testNodes();
    const [one, two, three] = await startThree('feed');
    const words = Array.from({ length: 300 }, (_, at) => `word ${at}`);
    const feed = three.applied({ after: 0 });
    await Promise.all(words.slice(0, 200).map((word) => one.submit(word)));
    await expect(one.submit(7 as never)).rejects.toMatchObject(withCode('OMNIKV_COMMAND_FAILED'));
    const before = await take(feed, 150);
    await three.close();
    expect((await feed.next()).done).toBe(true);
    await one.handOver(2);
    await Promise.all(words.slice(200).map((word) => two.submit(word)));
    const resumed = (await start('feed', 3)).applied({ after: before.at(-1)!.index });
    const items = [...before, ...(await take(resumed, 150))];
    expect(items.map(({ command }) => command)).toEqual(await one.read(all));
    expect(items.map(({ result }) => result)).toEqual(items.map(({ index }) => index));
    const waiting = resumed.next();
    await one.submit('last');
    expect((await waiting).value).toMatchObject({ command: 'last' });
  });

  it("fails if the log lacks its commands, and continues from a query's index", async () => {
    const { start, path } = testNodes();
    const node = await start('gone', 1, { ids: [1] });
    const after = await node.submit('first');
    await node.submit('second');
    const index = await node.read((_items, context) => context.index);
    await node.backup(path('backup'));
    const gone = withCode('OMNIKV_HISTORY_GONE');
    await expect(node.applied({ after: 2 ** 50 }).next()).rejects.toMatchObject(gone);
    await node.close();
    const restored = await start('new', 1, { ids: [1], restoreFrom: path('backup') });
    await expect(restored.applied({ after }).next()).rejects.toMatchObject(gone);
    const ending = new AbortController();
    const feed = restored.applied({ after: index, signal: ending.signal });
    const next = feed.next();
    await restored.submit('next');
    expect((await next).value).toMatchObject({ command: 'next' });
    const late = restored.applied({ after: index, signal: ending.signal });
    expect((await late.next()).value).toMatchObject({ command: 'next' });
    const last = feed.next();
    ending.abort();
    expect((await last).done).toBe(true);
  });

  it('rejects a missing index', async () => {
    const node = await testNodes().start('usage', 1, { ids: [1] });
    await expect(node.applied({} as never).next()).rejects.toMatchObject(
      withCode('OMNIKV_USAGE', 'needs the option after'),
    );
  });
});

it('an older cluster asks for finishUpgrade, and has the time and the feed only after it', async () => {
  const { start, path } = testNodes();
  cpSync(join(ROOT, 'test/fixtures/machine-1'), path('old/1'), { recursive: true });
  chmodSync(path('old/1/data'), 0o700);
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const logger = { info: ignore, warn: (event: string) => warnings.push(event), error: ignore };
  const node = await start('old', 1, { ids: [1], machine: notes as never, logger });
  await until(() => warnings.includes('upgrade-not-finished'), 'the warning');
  const pending = withCode('OMNIKV_UPGRADE_PENDING', 'whose upgrade is finished');
  await expect(node.read((_state, { nowMs }) => nowMs)).rejects.toMatchObject(pending);
  await expect(node.applied({ after: 0 }).next()).rejects.toMatchObject(pending);
  await node.finishUpgrade();
  const feed = node.applied({ after: await node.read((_state, { index }) => index) });
  await node.submit({ add: 'new' } as never);
  expect((await feed.next()).value).toMatchObject({ command: { add: 'new' } });
  expect(warnings.filter((event) => event === 'upgrade-not-finished')).toHaveLength(1);
});

it('statusOf names the newest of the survivors, which wait for a quorum', async () => {
  const { start, path } = testNodes();
  const ids = [1, 2, 3, 4, 5];
  const nodes = await Promise.all(ids.map((id) => start('lost', id, { ids })));
  const peers = Object.fromEntries(ids.map((id) => [id, path(`run/${id}.sock`)]));
  const ask = () => statusOf(list, { peers, deadlineMs: 60_000 });
  await nodes[0]!.handOver(2);
  expect(await ask()).toMatchObject({ leader: 2 });
  await nodes[0]!.close();
  const index = await nodes[1]!.submit('only the others have this');
  await nodes[1]!.submit('and this');
  await closeAll(nodes);
  expect(await ask()).toMatchObject({ leader: undefined, newest: undefined });
  for (const id of [1, 2]) start('lost', id, { ids }).catch(() => undefined);
  const status = await until(async () => {
    const answer = await ask();
    const [one, two] = answer.members;
    return one!.appliedIdx !== undefined && (two!.appliedIdx ?? 0) > index && answer;
  }, 'both survivors answer');
  expect(status).toMatchObject({ leader: undefined, newest: 2 });
  expect(status.members.map(({ appliedIdx }) => appliedIdx === undefined)).toEqual([
    false,
    false,
    true,
    true,
    true,
  ]);
});
