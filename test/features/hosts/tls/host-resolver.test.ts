import { describe, expect, it } from 'vitest';

import { HostResolver, type Resolution } from '../../../../src/features/hosts/tls/host-resolver.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

/** A resolver whose lookups end only when the test answers them. */
function manualResolver() {
  const time = new ManualScheduler();
  const pending = new Map<string, (result: Resolution) => void>();
  const resolver = new HostResolver({
    clock: time,
    scheduler: time,
    lookup: (host, done) => pending.set(host, done),
  });
  return {
    time,
    resolver,
    running: () => [...pending.keys()],
    answer(host: string, result: Resolution) {
      const done = pending.get(host)!;
      pending.delete(host);
      done(result);
    },
    /** Returns the array into which the result will be pushed. */
    resolve(host: string) {
      const results: Resolution[] = [];
      resolver.resolve(host, (result) => results.push(result));
      time.runDeferred();
      return results;
    },
  };
}

const NOT_FOUND = new Error('not found');

describe('resolving host names', () => {
  it('runs one lookup at a time, and shares it between callers', () => {
    const names = manualResolver();
    const results = [names.resolve('a'), names.resolve('a'), names.resolve('b')];
    expect(names.running()).toEqual(['a']);
    names.answer('a', ['127.0.0.1']);
    expect(results).toEqual([[['127.0.0.1']], [['127.0.0.1']], []]);
    expect(names.running()).toEqual(['b']);
  });

  it('tries the other addresses of a name before one at which a dial has failed', () => {
    const names = manualResolver();
    names.resolve('a');
    names.answer('a', ['127.0.0.1', '127.0.0.2', '127.0.0.3']);
    const firsts = [1, 2, 3, 4].map(() => {
      const [[first = ''] = []] = names.resolve('a') as string[][];
      names.resolver.refresh('a', first);
      return first;
    });
    expect(firsts).toEqual(['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.1']);
  });

  it('starts one more lookup beside one that hangs, but never a third', () => {
    const names = manualResolver();
    for (const host of ['a', 'b', 'c']) names.resolve(host);
    names.time.advance(60_000);
    expect(names.running()).toEqual(['a', 'b']);
  });

  it('keeps the second lookup free of names that hung before', () => {
    const names = manualResolver();
    for (const host of ['a', 'b']) names.resolve(host);
    names.time.advance(5_000);
    for (const host of ['a', 'b']) names.answer(host, NOT_FOUND);
    names.time.advance(1_000);
    for (const host of ['a', 'b', 'good']) names.resolve(host);
    expect(names.running()).toEqual(['a', 'good']);
  });

  it('uses known addresses while a new lookup hangs or fails, until one succeeds', () => {
    const names = manualResolver();
    names.resolve('a');
    names.answer('a', ['127.0.0.1']);
    for (const next of [NOT_FOUND, ['127.0.0.2']]) {
      names.time.advance(1_000);
      names.resolver.refresh('a');
      expect(names.resolve('a')).toEqual([['127.0.0.1']]);
      names.answer('a', next);
    }
    expect(names.resolve('a')).toEqual([['127.0.0.2']]);
  });

  it('asks for a missing name again, but at most once a second', () => {
    const names = manualResolver();
    names.resolve('a');
    names.answer('a', NOT_FOUND);
    expect([names.resolve('a'), names.running()]).toEqual([[NOT_FOUND], []]);
    names.time.advance(1_000);
    expect([names.resolve('a'), names.running()]).toEqual([[], ['a']]);
  });

  it('does not call a caller that has cancelled', () => {
    const names = manualResolver();
    const results: Resolution[] = [];
    names.resolver.resolve('a', (result) => results.push(result))();
    names.answer('a', ['127.0.0.1']);
    names.resolver.resolve('a', (result) => results.push(result))();
    names.time.runDeferred();
    expect(results).toEqual([]);
  });
});
