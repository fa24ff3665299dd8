/**
 * A view of a state that throws on an attempt to change it. A query runs on one node only, so a
 * stray `sort()` or `delete()` in it would make that replica differ from the others for good.
 *
 * Objects are wrapped when the query reaches them, so the cost does not depend on the state's size.
 * Frozen objects and instances with private data are not wrapped, and neither is what they contain:
 * a proxy cannot replace the properties of a frozen object, or reach private fields.
 * Dates, typed arrays and Temporal's values are copied, so a change neither throws nor affects the state.
 * The stored state of feature level 10 has no frozen object and no instance, so none of it is exposed.
 */

import { classOf } from '../../../core/base/codec/tagged-json.ts';
import { LEAVES } from './leaves.ts';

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

/**
 * Source code that needs the instance itself: a built-in, a `#field`, or `this` as an argument,
 * which is how a WeakMap of private data is used, also by compilers that translate `#field`.
 */
const NEEDS_INSTANCE = /\[native code\]|\.#|[(,]\s*this\s*[,)]/;
const privacyByPrototype = new WeakMap<object, boolean>();

function hasPrivateData(prototype: object | null): boolean {
  // The end of the chain is `Object.prototype`, possibly that of a test runner's realm.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  let result = privacyByPrototype.get(prototype);
  if (result === undefined) {
    const members = Reflect.ownKeys(prototype).flatMap((key): unknown[] => {
      return Object.values(Reflect.getOwnPropertyDescriptor(prototype, key)!);
    });
    const needsInstance = (member: unknown): boolean =>
      typeof member === 'function' && NEEDS_INSTANCE.test(Function.prototype.toString.call(member));
    result = members.some(needsInstance) || hasPrivateData(Reflect.getPrototypeOf(prototype));
    privacyByPrototype.set(prototype, result);
  }
  return result;
}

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
    const name = classOf(value);
    switch (name) {
      case 'Object':
      case 'Dictionary':
      case 'Array':
        if (Object.isFrozen(value)) return value;
        return new Proxy(value, {
          ...NO_WRITES,
          get: (_, key) => this.of(Reflect.get(value, key)),
          getOwnPropertyDescriptor: this.#describe,
        });
      case 'Map':
      case 'Set':
        return new Proxy(value, {
          ...NO_WRITES,
          get: (_, key) => this.#memberOf(value as Collection, key),
        });
      default:
        if (LEAVES.get(name)?.is(value) === true) return LEAVES.get(name)!.copy(value);
        if (Object.isFrozen(value) || hasPrivateData(Reflect.getPrototypeOf(value))) return value;
        return new Proxy(value, {
          ...NO_WRITES,
          get: (_, key, view) => this.#fieldOf(value, key, view),
          getOwnPropertyDescriptor: this.#describe,
        });
    }
  }

  readonly #describe = (object: object, key: PropertyKey): PropertyDescriptor | undefined => {
    const property = Reflect.getOwnPropertyDescriptor(object, key);
    if (property?.writable === true) property.value = this.of(property.value);
    return property;
  };

  /** A getter runs on the view, and a proxy must return a fixed property unchanged. */
  #fieldOf(instance: object, key: PropertyKey, view: unknown): unknown {
    const field: unknown = Reflect.get(instance, key, view);
    if (typeof field !== 'object' || this.#originals.has(field)) return field;
    const { writable, configurable } = Reflect.getOwnPropertyDescriptor(instance, key) ?? {};
    return writable === false && configurable === false ? field : this.of(field);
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
        if (key in Object.prototype) return member;
        // The remaining methods, such as `Set.union`, return elements or pass them to their argument.
        return (...given: unknown[]): unknown =>
          member.apply(new Set(this.#each(collection, false)), given);
    }
  }

  *#each(items: Iterable<unknown>, arePairs: boolean): Generator {
    for (const item of items) {
      yield arePairs ? (item as unknown[]).map((part) => this.of(part)) : this.of(item);
    }
  }
}
