/**
 * Defers the copy of an outgoing message's entries until the program reads them.
 *
 * If a program passes such a message to another server in the same process without reading or
 * replacing its entries, it cannot have a reference to them. The receiver then shares them with the
 * sender, which is safe because no server changes an entry.
 */

interface WithEntries<T> {
  readonly entries: readonly T[];
}

interface Unread {
  readonly entries: readonly unknown[];
  readonly get: () => unknown;
}

const UNREAD = new WeakMap<object, Unread>();

/**
 * Turns `body.entries` into an accessor that copies the entries on first use. The accessor is an
 * own, enumerable property, so JSON, `structuredClone` and object spread all see the copy.
 */
export function copyOnRead<T>(
  body: WithEntries<T>,
  copy: (entries: readonly T[]) => readonly T[],
): void {
  let { entries } = body;
  const set = (given: readonly T[]): void => {
    entries = given;
    UNREAD.delete(body);
  };
  const get = (): readonly T[] => {
    if (UNREAD.has(body)) set(copy(entries));
    return entries;
  };
  UNREAD.set(body, { entries, get });
  Object.defineProperty(body, 'entries', { get, set });
}

/**
 * Returns the sender's own entries if `body` went through `copyOnRead` and the program has not read,
 * assigned, redefined or deleted them since. The caller must not change or expose them.
 */
export function unreadEntries<T>(body: WithEntries<T>): readonly T[] | undefined {
  const unread = UNREAD.get(body);
  if (unread === undefined) return undefined;
  const isIntact = Reflect.getOwnPropertyDescriptor(body, 'entries')?.get === unread.get;
  return isIntact ? (unread.entries as readonly T[]) : undefined;
}
