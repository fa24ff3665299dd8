/** Tests the checker against brute force, valid histories and broken ones, and at its limits. */

import { describe, expect, test } from 'vitest';
import {
  checkHistory,
  type BasicEntry,
  type BasicOperation,
  type BasicResult,
} from '../../../src/lab/checker/index.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../support/sweep.ts';
import { BREAKAGES } from './broken-histories.ts';
import { anySmallHistory, barrierHistory, COUNTER, goodHistory, text, u64 } from './histories.ts';
import { isOrderable } from './reference.ts';

const KEYS = ['a', 'b', COUNTER];
const SMALL_HISTORIES = sweep({ part: 1_000, whole: 10_000 });
const GOOD_HISTORIES = sweep({ part: 50, whole: 1_000 });
const BROKEN_HISTORIES = sweep({ part: 15, whole: 200 });
const LARGE_HISTORIES = sweep({ part: 5, whole: 200 });

function relax(entry: BasicEntry): BasicEntry[] {
  const { operation, result } = entry;
  const kind = result?.kind;
  const isWithoutEffect =
    operation.kind === 'get' ||
    kind === 'conditionFailed' ||
    kind === 'notANumber' ||
    (result?.kind === 'deleted' && !result.wasPresent);
  return isWithoutEffect ? [] : [{ ...entry, return: undefined, result: undefined }];
}

/** Whether the window is linearizable if the outcomes of all other operations are unknown. */
function canHappen(entries: readonly BasicEntry[], window: readonly BasicEntry[]): boolean {
  const rest = entries.filter((entry) => !window.includes(entry));
  return isOrderable([...window, ...rest.flatMap(relax)]);
}

describe('against brute force', () => {
  const prng = new Prng('brute force');
  const histories = Array.from({ length: SMALL_HISTORIES }, (_, at) =>
    at % 5 === 4 ? barrierHistory(prng) : anySmallHistory(prng),
  );

  test(`the verdict on ${SMALL_HISTORIES} small histories equals that of trying every order`, () => {
    let validCount = 0;
    for (const entries of histories) {
      const verdict = checkHistory(entries);
      const isValid = isOrderable(entries);
      expect(verdict.kind, JSON.stringify(entries, show)).toBe(isValid ? 'valid' : 'invalid');
      if (isValid) validCount += 1;
    }
    // Both verdicts must occur, so that a constant one cannot pass.
    expect(validCount).toBeGreaterThan(0.2 * SMALL_HISTORIES);
    expect(validCount).toBeLessThan(0.8 * SMALL_HISTORIES);
  });

  test('a reported window is minimal: it becomes linearizable without any one of its operations', () => {
    let windowCount = 0;
    let sizes = 0;
    for (const entries of histories.slice(0, 2_000)) {
      const verdict = checkHistory(entries);
      if (verdict.kind !== 'invalid') continue;
      const window = verdict.window as readonly BasicEntry[];
      const context = JSON.stringify({ entries, window }, show);
      expect(canHappen(entries, window), context).toBe(false);
      for (const entry of window) {
        const without = window.filter((other) => other !== entry);
        expect(canHappen(entries, without), context).toBe(true);
      }
      windowCount += 1;
      sizes += window.length;
    }
    expect(windowCount).toBeGreaterThan(300);
    expect(sizes / windowCount).toBeLessThan(4);
  });
});

describe('against generated histories', () => {
  test(`${GOOD_HISTORIES} linearizable histories are accepted`, () => {
    for (let seed = 0; seed < GOOD_HISTORIES; seed++) {
      const prng = new Prng(`good ${seed}`);
      const options = { operationCount: 60, clientCount: 5, keys: KEYS, unknownShare: 0.1 };
      const verdict = checkHistory(goodHistory(prng, options));
      expect(verdict, `seed ${seed}`).toEqual({ kind: 'valid' });
    }
  });

  test.each(Object.entries(BREAKAGES))(
    'histories with the injected fault "%s" are rejected',
    (name, breakIt) => {
      let brokenCount = 0;
      for (let seed = 0; brokenCount < BROKEN_HISTORIES && seed < 1_000; seed++) {
        const prng = new Prng(`${name} ${seed}`);
        const unknownShare = name === 'appliedTwice' ? 0 : 0.1;
        const options = { operationCount: 60, clientCount: 5, keys: KEYS, unknownShare };
        const broken = breakIt(goodHistory(prng, options), prng);
        if (broken === undefined) continue;
        brokenCount += 1;
        const verdict = checkHistory(broken);
        expect(verdict.kind, `seed ${seed}`).toBe('invalid');
        if (verdict.kind === 'invalid') expect(verdict.window.length).toBeLessThanOrEqual(6);
      }
      expect(brokenCount).toBe(BROKEN_HISTORIES);
    },
  );

  test(`${LARGE_HISTORIES} histories of 500 operations need few steps`, () => {
    for (let seed = 0; seed < LARGE_HISTORIES; seed++) {
      const prng = new Prng(`large ${seed}`);
      const options = {
        operationCount: 500,
        clientCount: 10,
        keys: KEYS,
        unknownShare: 0.02,
      };
      const history = goodHistory(prng, options);
      expect(checkHistory(history, { maxSteps: 300_000 }), `seed ${seed}`).toEqual({
        kind: 'valid',
      });
    }
  });
});

describe('unknown outcomes', () => {
  test('an increment may lead to what an unknown compareAndSet expects', () => {
    const increment = { kind: 'increment', key: 'k', by: 1n } as const;
    const change = { expected: u64(2), replacement: text('done') };
    const swap = { kind: 'compareAndSet', key: 'k', ...change } as const;
    const seen = { kind: 'value', value: text('done') } as const;
    const unknown = [increment, increment, swap].map((operation, at) =>
      entry(at, undefined, operation, undefined),
    );
    const get = entry(4, 5, { kind: 'get', key: 'k' }, seen);
    expect(checkHistory([...unknown, get]).kind).toBe('valid');
    expect(checkHistory([...unknown.slice(1), get]).kind).toBe('invalid');
  });

  test('may take effect long after the call, once, or never', () => {
    const unknown = entry(0, undefined, { kind: 'put', key: 'k', value: u64(1) }, undefined);
    const early = entry(2, 3, { kind: 'get', key: 'k' }, { kind: 'value', value: undefined });
    const late = entry(4, 5, { kind: 'get', key: 'k' }, { kind: 'value', value: u64(1) });
    const never = entry(6, 7, { kind: 'get', key: 'k' }, { kind: 'value', value: undefined });
    expect(checkHistory([unknown, early]).kind).toBe('valid');
    expect(checkHistory([unknown, early, late]).kind).toBe('valid');
    expect(checkHistory([unknown, late, never]).kind).toBe('invalid');
  });

  test('cannot take effect before their call', () => {
    const read = entry(0, 1, { kind: 'get', key: 'k' }, { kind: 'value', value: u64(1) });
    const later = entry(2, undefined, { kind: 'put', key: 'k', value: u64(1) }, undefined);
    expect(checkHistory([read, later])).toEqual({ kind: 'invalid', key: 'k', window: [read] });
  });

  test('do not make the search long, even in large numbers', () => {
    const order = new Prng('storm').shuffle(Array.from({ length: 100 }, (_, at) => at));
    const history: BasicEntry[] = [];
    for (let at = 0; at < 100; at++) {
      const value = u64(at);
      history.push(entry(at * 10, undefined, { kind: 'put', key: 'k', value }, undefined));
      history.push(entry(at * 10, undefined, { kind: 'increment', key: 'n', by: 1n }, undefined));
    }
    for (let at = 0; at < 100; at++) {
      const call = at * 10 + 1_000;
      const result: BasicResult = { kind: 'value', value: u64(order[at]!) };
      const sum: BasicResult = { kind: 'value', value: u64(at + 1) };
      history.push(entry(call, call + 5, { kind: 'get', key: 'k' }, result));
      history.push(entry(call, call + 5, { kind: 'get', key: 'n' }, sum));
    }
    expect(checkHistory(history, { maxSteps: 100_000 })).toEqual({ kind: 'valid' });
    const tooMany = entry(
      9_000,
      9_001,
      { kind: 'get', key: 'n' },
      { kind: 'value', value: u64(101) },
    );
    expect(checkHistory([...history, tooMany], { maxSteps: 1_000_000 })).toEqual({
      kind: 'invalid',
      key: 'n',
      window: [tooMany],
    });
  });
});

describe('the smallest window', () => {
  test('of a lost update is the two operations that contradict each other', () => {
    const history: BasicEntry[] = [];
    for (let at = 0; at < 500; at++) {
      const sum = BigInt(at < 400 ? at + 1 : at);
      const operation = { kind: 'increment', key: 'n', by: 1n } as const;
      history.push(entry(at * 10, at * 10 + 15, operation, { kind: 'number', value: sum }));
    }
    expect(checkHistory(history)).toEqual({
      kind: 'invalid',
      key: 'n',
      window: [history[399], history[400]],
    });
  });

  test('of a stale read is the read and the two writes', () => {
    const history = Array.from({ length: 200 }, (_, at) =>
      entry(at * 10, at * 10 + 5, { kind: 'put', key: 'k', value: u64(at) }, { kind: 'stored' }),
    );
    const read = entry(2_000, 2_001, { kind: 'get', key: 'k' }, { kind: 'value', value: u64(150) });
    const verdict = checkHistory([...history, read]);
    expect(verdict.kind).toBe('invalid');
    if (verdict.kind !== 'invalid') return;
    expect(verdict.window).toHaveLength(3);
    expect(verdict.window).toContain(history[150]);
    expect(verdict.window).toContain(read);
  });
});

describe('limits', () => {
  const prng = new Prng('limits');
  const options = { operationCount: 200, clientCount: 20, keys: ['a'], unknownShare: 0 };
  const good = goodHistory(prng, options);

  test('a search that runs out of steps is undecided, and names the key', () => {
    const verdict = checkHistory(good, { maxSteps: 100 });
    expect(verdict.kind).toBe('undecided');
    if (verdict.kind === 'undecided') expect(verdict.reason).toContain('key "a"');
  });

  test('an aborted search is undecided', () => {
    const many = Array.from({ length: 50 }, (_, at) => {
      return good.map((each) => ({ ...each, operation: { ...each.operation, key: `k${at}` } }));
    }).flat();
    expect(checkHistory(many).kind).toBe('valid');
    const verdict = checkHistory(many, { shouldStop: () => true });
    expect(verdict).toMatchObject({ kind: 'undecided' });
  });

  test('an empty history is valid', () => {
    expect(checkHistory([])).toEqual({ kind: 'valid' });
  });
});

describe('impossible responses', () => {
  test.each<[string, BasicOperation, BasicResult]>([
    [
      'an unconditional put fails a condition',
      put('k'),
      { kind: 'conditionFailed', actual: undefined },
    ],
    ['a put returns a number', put('k'), { kind: 'number', value: 1n }],
    ['a get returns "stored"', { kind: 'get', key: 'k' }, { kind: 'stored' }],
    ['a delete returns "swapped"', { kind: 'delete', key: 'k' }, { kind: 'swapped' }],
    [
      'a sum beyond 64 bits',
      { kind: 'increment', key: 'k', by: 1n },
      { kind: 'number', value: 2n ** 64n },
    ],
    [
      'an increment of a missing key overflows',
      { kind: 'increment', key: 'k', by: 1n },
      { kind: 'overflow' },
    ],
    [
      'a compare-and-set returns "stored"',
      { kind: 'compareAndSet', key: 'k', expected: u64(1), replacement: u64(2) },
      { kind: 'stored' },
    ],
  ])('%s', (_, operation, result) => {
    const history = [entry(0, 1, operation, result)];
    expect(checkHistory(history)).toEqual({ kind: 'invalid', key: 'k', window: history });
  });

  test('a put with a version condition succeeds only if the key had a value', () => {
    const conditional = { ...put('k'), ifVersion: 7 };
    const stored = entry(2, 3, conditional, { kind: 'stored' });
    const failed = entry(2, 3, conditional, {
      kind: 'conditionFailed',
      actual: { value: text('x') },
    });
    const first = entry(0, 1, { kind: 'put', key: 'k', value: text('x') }, { kind: 'stored' });
    expect(checkHistory([stored]).kind).toBe('invalid');
    expect(checkHistory([first, stored]).kind).toBe('valid');
    expect(checkHistory([first, failed]).kind).toBe('valid');
    expect(checkHistory([failed]).kind).toBe('invalid');
  });
});

function put(key: string): BasicOperation {
  return { kind: 'put', key, value: u64(1) };
}

function entry(
  call: number,
  end: number | undefined,
  operation: BasicOperation,
  result: BasicResult | undefined,
): BasicEntry {
  return { client: 1, call, return: end, operation, result };
}

function show(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}n` : value;
}
