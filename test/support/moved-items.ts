/** Measures the work on queues by a count, because a test must not depend on the machine's speed. */

const METHODS = ['shift', 'unshift', 'splice', 'slice', 'filter'] as const;

/** Returns how many items the methods of `Array` may have moved or copied while `run` ran. */
export async function movedItems(run: () => void | Promise<void>): Promise<number> {
  const prototype = Array.prototype as unknown as Record<string, (...args: unknown[]) => unknown>;
  const originals = METHODS.map((name) => [name, prototype[name]!] as const);
  let count = 0;
  for (const [name, original] of originals) {
    prototype[name] = function (this: unknown[], ...args) {
      const { length } = this;
      const result = original.apply(this, args);
      count += name === 'slice' ? (result as unknown[]).length : length;
      return result;
    };
  }
  try {
    await run();
  } finally {
    for (const [name, original] of originals) prototype[name] = original;
  }
  return count;
}
