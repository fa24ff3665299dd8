/**
 * How much of a node's memory clients may hold with unread responses and unfinished requests (R4,
 * R9).
 */

import { describe, expect, it } from 'vitest';

import { MAX_RECEIVING_BYTES, MAX_UNREAD_ANSWER_BYTES } from '../../../src/core/base/limits.ts';
import { StallTimer } from '../../../src/core/transport/stall-timer.ts';
import { ReceiveBudget } from '../../../src/core/transport/receive-budget.ts';
import { UnreadAnswers } from '../../../src/core/transport/unread-answers.ts';
import { ManualScheduler } from '../../support/manual-scheduler.ts';

const MiB = 1024 * 1024;

describe('unread responses', () => {
  it('R9: cause rejections from half of the limit, and at the limit the slowest client is dropped', () => {
    const readers = [3, 9, 5].map((unread) => ({
      unreadBytes: unread * MiB,
      isGone: false,
      giveUp(): void {
        this.isGone = true;
        answers.count(-this.unreadBytes);
      },
    }));
    const answers = new UnreadAnswers(readers);
    answers.count(MAX_UNREAD_ANSWER_BYTES / 2);
    expect(answers.isHigh).toBe(false);
    answers.count(MiB);
    expect(answers.isHigh).toBe(true);
    answers.count(MAX_UNREAD_ANSWER_BYTES / 2 - MiB);
    expect(readers.map(({ isGone }) => isGone)).toEqual([false, false, false]);
    answers.count(1);
    expect(readers.map(({ isGone }) => isGone)).toEqual([false, true, false]);
  });
});

describe('large requests', () => {
  it('R9: are received concurrently up to the limit, and the rest in order as memory is freed', () => {
    const budget = new ReceiveBudget();
    const granted: string[] = [];
    const reserve = (name: string, parts: number) =>
      budget.reserve(MAX_RECEIVING_BYTES / parts, () => granted.push(name));
    const first = [reserve('a', 2), reserve('b', 2)];
    const [large, gone, small] = [reserve('large', 1), reserve('gone', 4), reserve('small', 4)];
    expect(first.map(({ isGranted }) => isGranted)).toEqual([true, true]);
    expect([large, gone, small].some(({ isGranted }) => isGranted)).toBe(false);
    budget.release(gone);
    budget.release(first[0]!);
    // The large request waits for the whole budget, and no later one overtakes it.
    expect(granted).toEqual([]);
    budget.release(first[1]!);
    expect(granted).toEqual(['large']);
    budget.release(large);
    expect(granted).toEqual(['large', 'small']);
    budget.release(small);
    expect(reserve('after', 1).isGranted).toBe(true);
  });
});

describe('a stall timer', () => {
  function setUp() {
    const scheduler = new ManualScheduler();
    const state = { moved: 0 as number | undefined, stalls: 0 };
    const timer = new StallTimer({
      scheduler,
      timeoutMs: 1_000,
      movedBytes: () => state.moved,
      stalled: () => (state.stalls += 1),
    });
    return { scheduler, state, timer };
  }

  it('R4: expires only when there is no progress', () => {
    const { scheduler, state, timer } = setUp();
    timer.begin();
    for (let moved = 1; moved <= 5; moved++) {
      state.moved = moved;
      scheduler.advance(1_000);
      scheduler.runDeferred();
    }
    expect(state.stalls).toBe(0);
    scheduler.advance(1_000);
    scheduler.runDeferred();
    expect(state.stalls).toBe(1);
  });

  it('R4: counts data that arrived while the process itself was paused', () => {
    const { scheduler, state, timer } = setUp();
    timer.begin();
    scheduler.advance(60_000);
    state.moved = 1;
    scheduler.runDeferred();
    expect(state.stalls).toBe(0);
    state.moved = undefined;
    scheduler.advance(60_000);
    scheduler.runDeferred();
    scheduler.advance(60_000);
    expect([state.stalls, scheduler.hasDeferred]).toEqual([0, false]);
  });
});
