/** Many watches on one node, which share its passes over the history. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import {
  decodeChanges,
  type KeyChange,
  type KeySelector,
} from '../../../../src/core/store/kv/model/change.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import type { ChangeHistorySizes } from '../../../../src/core/node/replica/watch/change-history.ts';
import { NativePolls } from '../../../../src/core/node/replica/watch/native-polls.ts';

const ONE: Value = { kind: 'u64', value: 1n };

interface Watcher {
  readonly selector: KeySelector;
  readonly since: number;
  readonly responses: (readonly KeyChange[])[];
  cursor: number;
  isGone: boolean;
}

/** A node without a log, and watchers that poll again in the turn after each response. */
function nodeWith(historySizes?: ChangeHistorySizes) {
  const stateMachine = {
    appliedIdx: 0,
    store: { stateOfTicket: () => ({ kind: 'gone' }) as const, wrongTypeOf: () => undefined },
  };
  const polls = new NativePolls({ stateMachine, historySizes });
  const log: KeyChange[] = [];
  const answered: Watcher[] = [];
  const poll = (watcher: Watcher) =>
    polls.submit(
      {
        requestId: 1,
        arrivedAtMs: 0,
        deadlineAtMs: Infinity,
        sink: {
          reply: (_id, body) => {
            watcher.isGone = body.kind !== 'changes';
            if (body.kind !== 'changes') return;
            const changes = decodeChanges(body.changes);
            if (!changes.ok) throw new Error(changes.error.reason);
            watcher.responses.push(changes.value);
            watcher.cursor = body.next;
            answered.push(watcher);
          },
        },
      },
      { kind: 'watch', selector: watcher.selector, since: watcher.cursor, waitMs: 5_000 },
    );
  const turn = () => {
    answered.splice(0).forEach(poll);
    polls.answer(0);
  };
  return {
    polls,
    stateMachine,
    turn,
    settle() {
      do turn();
      while (polls.hasDue || answered.length > 0);
    },
    /** Applies one entry. A change without a value is a delete. */
    apply(...changes: { key: string; value?: Value | undefined }[]) {
      const index = stateMachine.appliedIdx++;
      for (const { key, value } of changes) {
        const isExpired = index % 2 === 0;
        if (value === undefined) polls.onDelete(index, key, isExpired);
        else polls.onPut(index, key, value);
        log.push(
          value ? { kind: 'put', index, key, value } : { kind: 'delete', index, key, isExpired },
        );
      }
    },
    watch(selector: KeySelector, since: number): Watcher {
      const watcher = { selector, since, responses: [], cursor: since, isGone: false };
      poll(watcher);
      return watcher;
    },
    /** The selected changes from the watcher's first cursor up to `untilIdx`. */
    changesFor: ({ selector, since }: Watcher, untilIdx = Infinity) =>
      log.filter(
        ({ index, key }) =>
          index >= since &&
          index < untilIdx &&
          (selector.isPrefix ? key.startsWith(selector.key) : key === selector.key),
      ),
  };
}

describe('thousands of watches that move to a busy node', () => {
  it.each([
    ['are quiet', 0],
    ['have each missed changes', 3],
  ])('all catch up before the history passes them, if they %s (W9)', (_name, changeCount) => {
    const node = nodeWith({ changeBytes: 1 << 20, valueBytes: 1 << 20 });
    const write = (count: number) => {
      for (let n = 0; n < count; n++) node.apply({ key: `busy/${n}`, value: ONE });
    };
    const keys = Array.from({ length: 2_000 }, (_, n) => `watched/${n}/`);
    for (let round = 0; round < 3; round++) {
      if (round < changeCount) for (const key of keys) node.apply({ key, value: ONE });
      write(2_000);
    }
    const watchers = keys.map((key) => node.watch({ key, isPrefix: true }, 0));
    // These writes replace the whole history.
    for (let turn = 0; turn < 100; turn++) {
      write(600);
      node.turn();
    }
    expect(watchers.filter(({ isGone }) => isGone).length).toBe(0);
    const counts = new Set(watchers.map(({ responses }) => responses.flat().length));
    expect([...counts]).toEqual([changeCount]);
  });
});

describe('watches with different keys and cursors', () => {
  const aValue = fc.constantFrom(-1, 0, 30, 65, 900).map((size): Value | undefined => {
    return size < 0 ? undefined : { kind: 'text', value: 'é'.repeat(size) };
  });
  const anEntry = fc.uniqueArray(
    fc.record({ key: fc.constantFrom('a', 'ab', 'b', 'c', 'ü'), value: aValue }),
    { selector: ({ key }) => key },
  );
  const aSelector = fc.record({ key: fc.constantFrom('', 'a', 'ü', 'x'), isPrefix: fc.boolean() });
  const aStep = fc.oneof(
    { weight: 6, arbitrary: fc.record({ entry: anEntry }) },
    {
      weight: 2,
      arbitrary: fc.record({ selector: aSelector, back: fc.integer({ min: -2, max: 60 }) }),
    },
    { weight: 2, arbitrary: fc.constant('turn' as const) },
  );
  const steps = fc.array(aStep, { maxLength: 200, size: 'max' });

  it.each([
    ['all their changes', 1 << 20],
    ['their changes until these are gone from a short history', 2_048],
  ])('each get %s, in order and in whole entries (W1, W2)', async (_name, bytes) => {
    await fc.assert(
      fc.property(steps, fc.constantFrom(1, 100, 10_000), (steps, responseBytes) => {
        const node = nodeWith({ changeBytes: bytes, valueBytes: 4 * bytes, responseBytes });
        const watchers: Watcher[] = [];
        for (const step of steps) {
          if (step === 'turn') node.turn();
          else if ('entry' in step) node.apply(...step.entry);
          else {
            const since = Math.max(0, node.stateMachine.appliedIdx - step.back);
            watchers.push(node.watch(step.selector, since));
          }
        }
        node.settle();
        for (const watcher of watchers) {
          const { responses, isGone, cursor } = watcher;
          const untilIdx = isGone && bytes === 2_048 ? cursor : Infinity;
          expect(responses.flat()).toEqual(node.changesFor(watcher, untilIdx));
          const entries = responses.flatMap((changes) => [...new Set(changes.map((c) => c.index))]);
          expect(entries).toEqual([...new Set(entries)]);
        }
        expect(node.polls.count).toBe(watchers.filter(({ isGone }) => !isGone).length);
      }),
    );
  });
});

describe('a watch that is catching up', () => {
  const SIZES = { changeBytes: 1 << 20, valueBytes: 1 << 20, responseBytes: 100 };

  function inPass() {
    const node = nodeWith(SIZES);
    for (let n = 0; n < 200; n++) node.apply({ key: 'busy', value: ONE });
    const watcher = node.watch({ key: 'quiet', isPrefix: false }, 0);
    node.turn();
    expect(node.polls.hasDue).toBe(true);
    return { node, watcher };
  }

  it('is told that its history is gone when the node loads a snapshot (W6)', () => {
    const { node, watcher } = inPass();
    node.polls.onLoaded((node.stateMachine.appliedIdx = 500));
    node.settle();
    expect([watcher.isGone, node.polls.count]).toEqual([true, 0]);
  });

  it('is rejected with all other requests', () => {
    const { node, watcher } = inPass();
    node.polls.rejectAll({ code: 'OMNIKV_NOT_LEADER', message: 'no leader', leader: 0 });
    expect([watcher.isGone, node.polls.count, node.polls.hasDue]).toEqual([true, 0, false]);
  });
});

describe('watches whose responses do not fit into one turn', () => {
  function withResponsesLeft() {
    const node = nodeWith({ changeBytes: 16_384, valueBytes: 16_384 });
    node.apply({ key: 'k', value: ONE });
    const watchers = Array.from({ length: 3_000 }, () =>
      node.watch({ key: 'k', isPrefix: false }, 0),
    );
    node.turn();
    const waiting = watchers.filter(({ responses }) => responses.length === 0);
    expect(waiting.length).toBeGreaterThan(0);
    return { node, waiting };
  }

  it('get their changes in later turns', () => {
    const { node, waiting } = withResponsesLeft();
    node.settle();
    for (const watcher of waiting) expect(watcher.responses).toEqual([node.changesFor(watcher)]);
  });

  it('are told that their history is gone if its page is reused meanwhile (W1, W5)', () => {
    const { node, waiting } = withResponsesLeft();
    for (let n = 0; n < 2_000; n++) node.apply({ key: 'x', value: ONE });
    node.settle();
    expect(waiting.filter(({ isGone, responses }) => !isGone || responses.length > 0)).toEqual([]);
  });

  it('are rejected with all other requests', () => {
    const { node, waiting } = withResponsesLeft();
    node.polls.rejectAll({ code: 'OMNIKV_NOT_LEADER', message: 'no leader', leader: 0 });
    expect(waiting.every(({ isGone }) => isGone)).toBe(true);
  });
});

describe('a response', () => {
  it('ends between entries once it is full, never within one (W2)', () => {
    const node = nodeWith();
    const value: Value = { kind: 'bytes', value: new Uint8Array(100_000) };
    for (let n = 0; n < 3; n++) node.apply({ key: 'a', value }, { key: 'b', value });
    const watcher = node.watch({ key: '', isPrefix: true }, 0);
    node.settle();
    expect(watcher.responses.map(({ length }) => length)).toEqual([4, 2]);
  });

  it('has the changes of its keys although large values of other keys were dropped', () => {
    const node = nodeWith({ changeBytes: 16_384, valueBytes: 16_384 });
    node.apply({ key: 'config', value: ONE });
    const value: Value = { kind: 'bytes', value: new Uint8Array(10_000) };
    for (let n = 0; n < 50; n++) node.apply({ key: 'blob', value });
    const [config, blob] = ['config', 'blob'].map((key) => node.watch({ key, isPrefix: false }, 0));
    node.settle();
    expect([config!.responses.flat().length, config!.isGone, blob!.isGone]).toEqual([
      1,
      false,
      true,
    ]);
  });
});

describe('the watches and lock waiters of a closed connection', () => {
  it('stop counting towards the limit of the node long before their timeout', () => {
    const { polls } = nodeWith();
    const [closing, open] = [0, 1].map(() => ({ isClosed: false, reply: () => undefined }));
    for (const sink of [closing!, open!]) {
      const waiter = { sink, requestId: 1, arrivedAtMs: 0, deadlineAtMs: Infinity };
      const selector = { key: 'k', isPrefix: false };
      polls.submit(waiter, { kind: 'watch', selector, since: 0, waitMs: 10_000 });
      polls.submit(waiter, { kind: 'ticket', ticket: 7, waitMs: 10_000 });
    }
    polls.answer(0);
    closing!.isClosed = true;
    polls.onTick(200);
    polls.answer(200);
    expect(polls.count).toBe(2);
  });
});
