/**
 * A view of a state that throws on an attempt to change it. A query runs on one node only, so a
 * stray `sort()` or `delete()` in it would make that replica differ from the others for good.
 *
 * Objects are wrapped when the query reaches them, so the cost does not depend on the state's size.
 * Instances of the user's classes and frozen objects are not wrapped, and neither is what they
 * contain: a proxy cannot reach private fields, or replace the properties of a frozen object.
 * Dates and byte arrays are copied, so changing them neither throws nor affects the state.
 */

import { classOf } from './data-codec.js';

type Collection = Map<unknown, unknown> & Set<unknown>;

function reject(): never {
  throw new TypeError(
    'a read must not change the state: copy the value first, or submit a command',
  );
}

const NO_WRITES: ProxyHandler<object> = {
  set: reject,
  defineProperty: reject,
  deleteProperty: reject,
  setPrototypeOf: reject,
  preventExtensions: reject,
};

const WRITING_METHODS: ReadonlySet<PropertyKey> = new Set([
  'set',
  'add',
  'delete',
  'clear',
  'getOrInsert',
  'getOrInsertComputed',
]);

export function readOnlyView<State>(state: State): State {
  return new Views().of(state) as State;
}

/** Each object has one view, so that `===`, `includes` and `has` work as they do on the state. */
class Views {
  readonly #views = new Map<object, object>();
  readonly #originals = new Map<unknown, object>();

  of(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    let view = this.#views.get(value);
    if (view === undefined) {
      view = this.#create(value);
      this.#views.set(value, view);
      this.#originals.set(view, value);
    }
    return view;
  }

  #create(value: object): object {
    switch (classOf(value)) {
      case 'Object':
      case 'Dictionary':
      case 'Array':
        if (Object.isFrozen(value)) return value;
        return new Proxy(value, {
          ...NO_WRITES,
          get: (_, key) => this.of(Reflect.get(value, key)),
        });
      case 'Map':
      case 'Set':
        return new Proxy(value, {
          ...NO_WRITES,
          get: (_, key) => this.#memberOf(value as Collection, key),
        });
      case 'Date':
        return new Date((value as Date).getTime());
      case 'Buffer':
        return Buffer.from(value as Uint8Array);
      case 'Uint8Array':
        return new Uint8Array(value as Uint8Array);
      default:
        return value;
    }
  }

  #memberOf(collection: Collection, key: PropertyKey): unknown {
    if (WRITING_METHODS.has(key)) return reject;
    const member: unknown = Reflect.get(collection, key);
    if (typeof member !== 'function' || key === 'constructor') return member;
    switch (key) {
      case 'get':
      case 'has':
        return (wanted: unknown) => this.of(collection[key](this.#originals.get(wanted) ?? wanted));
      case 'keys':
      case 'values':
      case 'entries':
      case Symbol.iterator:
        return () =>
          this.#each(member.call(collection) as Iterable<unknown>, member === collection.entries);
      case 'forEach':
        return (visit: (...items: unknown[]) => void, self: unknown) => {
          for (const [name, value] of collection.entries()) {
            visit.call(self, this.of(value), this.of(name), this.of(collection));
          }
        };
      default:
        // The remaining methods, such as `Set.union`, return something new.
        return member.bind(collection);
    }
  }

  *#each(items: Iterable<unknown>, arePairs: boolean): Generator {
    for (const item of items) {
      yield arePairs ? (item as unknown[]).map((part) => this.of(part)) : this.of(item);
    }
  }
}
