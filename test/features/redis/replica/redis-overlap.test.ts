import { describe, expect, it } from 'vitest';

import * as scenarios from './overlap-scenarios.ts';

describe('G9: a round that arrives while another is in flight', () => {
  it.each([
    ['runs at once and sees its effects, but a third one waits', scenarios.seesThePreviousRound],
    ['waits for a native write between them', scenarios.waitsForANativeWrite],
    ['waits if a key is due', scenarios.waitsForAKeyThatIsDue],
    ["counts the other's TTLs from their clock entry", scenarios.countsATtlFromItsClockEntry],
    ["does not execute a copy of the other's batch (G10)", scenarios.executesACopyOnce],
    [
      'aborts a transaction whose watched key the other changes',
      scenarios.abortsAWatchedTransaction,
    ],
    [
      "still sees the other's effects after a discard",
      scenarios.keepsThePreviousRoundAfterADiscard,
    ],
    [
      'runs at once in a full cache, and keeps the quota (G57)',
      scenarios.evictsOnTopOfThePreviousRound,
    ],
    [
      'evicts if the previous round has filled the cache (G57)',
      scenarios.evictsOnceThePreviousRoundHasFilledTheCache,
    ],
    ['evicts as much as one round would (G57)', scenarios.evictsAsOneRoundWould],
    ['leaves no native write without its victims (G57)', scenarios.evictsForALaterNativeWrite],
  ])('%s', (_, scenario) => {
    expect(scenario).not.toThrow();
  });
});

it('a native write gets its victims while a round that frees and fills space is partly applied (G38)', () => {
  expect(scenarios.evictsForANativeWriteDuringARound).not.toThrow();
});
