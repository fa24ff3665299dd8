/** The view that a query gets of a state with class instances. */

import { expect, it } from 'vitest';

import { readOnlyView } from '../../../../src/features/machine/state/read-only-view.ts';

class Jobs {
  queue = ['ship', 'bill'];
  owners = new Map([['ship', { name: 'ann' }]]);

  get sorted(): string[] {
    return this.queue.sort();
  }

  get next(): string[] {
    return this.queue;
  }

  take(): string | undefined {
    return this.queue.shift();
  }

  *[Symbol.iterator](): Generator<string> {
    yield* this.queue;
  }
}

class UrgentJobs extends Jobs {}

it.each<[string, (jobs: Jobs) => unknown]>([
  ['a sort of a field', (jobs) => jobs.queue.sort()],
  ['an assignment', (jobs) => (jobs.queue = [])],
  ['a method that writes', (jobs) => jobs.take()],
  ['a getter that writes', (jobs) => jobs.sorted],
  ['a write below a field', (jobs) => (jobs.owners.get('ship')!.name = 'bob')],
])('rejects %s of an instance', (_, query) => {
  const state = { jobs: new UrgentJobs() };
  expect(() => query(readOnlyView(state).jobs)).toThrow('a read must not change the state');
  expect(state.jobs).toEqual(new UrgentJobs());
});

it('reads instances as the state does', () => {
  const state = Object.defineProperty(new Jobs(), 'fixed', { value: { n: 1 } });
  const view = readOnlyView(state);
  expect([view instanceof Jobs, view.next === view.queue]).toEqual([true, true]);
  expect([[...view], Reflect.get(view, 'fixed')]).toEqual([['ship', 'bill'], { n: 1 }]);
});

it('reads private data, which a proxy could not reach', () => {
  const totals = new WeakMap<object, number>();
  class Hidden {
    readonly #count = 1;
    get count(): number {
      return this.#count;
    }
  }
  class Mapped {
    constructor() {
      totals.set(this, 2);
    }
    get total(): number | undefined {
      return totals.get(this);
    }
  }
  const view = readOnlyView({
    hidden: new (class extends Hidden {})(),
    mapped: new Mapped(),
    map: new (class Index extends Map<number, number> {})([[1, 3]]),
    url: new URL('file:///a'),
    floats: Float64Array.of(4),
  });
  const found = [view.hidden.count, view.mapped.total, view.map.get(1), ...view.floats];
  expect([...found, view.url.pathname]).toEqual([1, 2, 3, 4, '/a']);
});
