/** The operations that the coordination benchmark needs from each system. */

export interface Coordinator {
  put(key: string, value: number): Promise<unknown>;
  /** Checks that a key that is never written is absent, and writes two keys, in one transaction. */
  writeTwo(first: string, second: string, value: number): Promise<unknown>;
  /** Creates one contender. Each call of the result waits for the lock and releases it. */
  contender(name: string): Promise<() => Promise<void>>;
  /** Resolves when the watch is established. `close` ends it. */
  watch(prefix: string, onValue: (value: number) => void): Promise<void>;
  close(): Promise<void>;
}

export const GUARD_KEY = 'guard';
