/**
 * Finds out whether a function throws before it changes a state, without letting it change anything.
 *
 * The function gets proxies instead of the state's objects, and is stopped at its first write. No
 * write reaches the state, so no proxy can be stored in it. The function is also stopped when it
 * reaches a value through which it could write unseen. That is every value except primitives, plain
 * objects, arrays, maps, sets and dates: a class instance, a function, a getter, a byte array or a
 * frozen object. The view of a query (`read-only-view.ts`) passes such values through instead.
 */

import { types } from 'node:util';

type Collection = Map<unknown, unknown> & Set<unknown>;

/** One error serves all probes, because capturing a stack would cost more than most commands. */
const STOP = new Error(
  'omnikv has stopped this trial of apply, which only checks whether it throws before its first change',
);

const PROXIED_PROTOTYPES: ReadonlySet<unknown> = new Set([Object.prototype, Array.prototype, null]);

/** A probe runs one function. */
export class WriteProbe {
  /** How many properties and elements the function has read. */
  readCount = 0;
  readonly #maxReadCount: number;
  /** Stays set if the function catches `STOP`. */
  #isStopped = false;
  /** Each object has one view, so that `===`, `includes` and `has` work as they do on the state. */
  readonly #views = new Map<object, object>();
  readonly #originals = new Map<unknown, object>();
  /** The view of a date is a copy, which is compared with its original at the end. */
  readonly #dates: Date[] = [];

  constructor(maxReadCount: number) {
    this.#maxReadCount = maxReadCount;
  }

  /**
   * Returns `describe` of what `run` threw, if it has certainly changed nothing. Returns undefined if
   * `run` returned or was stopped. `describe` must not throw.
   */
  rejectionOf(
    state: object,
    run: (view: object) => void,
    describe: (thrown: unknown) => string,
  ): string | undefined {
    const { structuredClone } = globalThis;
    if (!Reflect.set(globalThis, 'structuredClone', this.#watched(structuredClone)))
      return undefined;
    try {
      run(this.#viewOf(state) as object);
      return undefined;
    } catch (thrown) {
      const description = thrown === STOP ? undefined : describe(thrown);
      const isUnchanged = this.#dates.every((copy) => this.#isUnchanged(copy));
      return isUnchanged && !this.#isStopped ? description : undefined;
    } finally {
      globalThis.structuredClone = structuredClone;
    }
  }

  readonly #stop = (): never => {
    this.#isStopped = true;
    throw STOP;
  };

  /**
   * `structuredClone` rejects a proxy without calling a trap. A function that caught that error would
   * leave the path that it takes on the state, so the probe must learn of it.
   */
  #watched(clone: typeof structuredClone): typeof structuredClone {
    return (...items) => {
      try {
        return clone(...items);
      } catch (error) {
        this.#isStopped = true;
        throw error;
      }
    };
  }

  #viewOf(value: unknown): unknown {
    if (++this.readCount > this.#maxReadCount || typeof value === 'function') this.#stop();
    if (typeof value !== 'object' || value === null) return value;
    let view = this.#views.get(value);
    if (view === undefined) {
      view = this.#createView(value);
      this.#views.set(value, view);
      this.#originals.set(view, value);
    }
    return view;
  }

  #originalOf(value: unknown): unknown {
    return this.#originals.get(value) ?? value;
  }

  #createView(value: object): object {
    if (types.isProxy(value) || !Object.isExtensible(value)) this.#stop();
    const prototype: unknown = Object.getPrototypeOf(value);
    if (PROXIED_PROTOTYPES.has(prototype)) return new Proxy(value, this.#objectTraps);
    const isCollection = prototype === Map.prototype || prototype === Set.prototype;
    if (!(isCollection || prototype === Date.prototype) || !isBare(value)) this.#stop();
    if (isCollection) return new Proxy(value, this.#collectionTraps);
    const copy = new Date((value as Date).getTime());
    this.#dates.push(copy);
    return copy;
  }

  #isUnchanged(copy: Date): boolean {
    if (Object.getPrototypeOf(copy) !== Date.prototype || !isBare(copy)) return false;
    return Object.is(copy.getTime(), (this.#originalOf(copy) as Date).getTime());
  }

  /** Stops at a getter or a read-only property, whose value a proxy may be unable to replace. */
  #ownProperty(object: object, key: PropertyKey): PropertyDescriptor | undefined {
    const property = Reflect.getOwnPropertyDescriptor(object, key);
    if (property !== undefined && property.writable !== true) this.#stop();
    return property;
  }

  readonly #objectTraps: ProxyHandler<object> = {
    get: (object, key, receiver): unknown => {
      const property = this.#ownProperty(object, key);
      // An inherited method such as `push` gets the proxy as `this`, and so meets the traps.
      return property ? this.#viewOf(property.value) : Reflect.get(object, key, receiver);
    },
    getOwnPropertyDescriptor: (object, key) => {
      const property = this.#ownProperty(object, key);
      return property && { ...property, value: this.#viewOf(property.value) };
    },
    // `shift` and `pop` set the length of an empty array to 0, which changes nothing.
    set: (object, key, value, receiver) => {
      const property = this.#ownProperty(object, key);
      const isSame = property !== undefined && Object.is(property.value, this.#originalOf(value));
      return (isSame && this.#originalOf(receiver) === object) || this.#stop();
    },
    deleteProperty: (object, key) => !Object.hasOwn(object, key) || this.#stop(),
    defineProperty: this.#stop,
    setPrototypeOf: this.#stop,
    preventExtensions: this.#stop,
  };

  readonly #collectionTraps: ProxyHandler<object> = {
    ...this.#objectTraps,
    get: (collection, key) => this.#memberOf(collection as Collection, key),
  };

  /** The built-in methods reject a proxy as `this`, so each reading one has a substitute. */
  #memberOf(collection: Collection, key: PropertyKey): unknown {
    const member: unknown = Reflect.get(collection, key);
    if (typeof member !== 'function' || key === 'constructor') return member;
    switch (key) {
      case 'get':
      case 'has':
        return (wanted: unknown) => this.#viewOf(collection[key](this.#originalOf(wanted)));
      case 'delete':
        return (wanted: unknown) => collection.has(this.#originalOf(wanted)) && this.#stop();
      case 'keys':
      case 'values':
      case 'entries':
      case Symbol.iterator:
        return () => {
          const items = member.call(collection) as Iterable<unknown>;
          // Unlike a generator, a collection's iterator continues after a loop has left it.
          return Object.assign(this.#each(items, member === collection.entries), {
            return: undefined,
          });
        };
      case 'forEach':
        return (visit: (...items: unknown[]) => void, self: unknown) => {
          for (const [name, value] of collection.entries())
            visit.call(self, this.#viewOf(value), this.#viewOf(name), this.#viewOf(collection));
        };
      default:
        return this.#stop;
    }
  }

  *#each(items: Iterable<unknown>, arePairs: boolean): Generator {
    for (const item of items)
      yield arePairs ? (item as unknown[]).map((part) => this.#viewOf(part)) : this.#viewOf(item);
  }
}

function isBare(value: object): boolean {
  return Object.isExtensible(value) && Reflect.ownKeys(value).length === 0;
}
