import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

/** With more, the gateway invalidates all keys, which is cheaper than storing them with the reply. */
const MAX_KEYS = 1_024;
const MAX_KEY_BYTES = 64 * 1_024;

/** The keys that the scripts of one unit read, which its gateway cannot tell from the arguments (G35). */
export class ScriptReads {
  /** Whether the running command only reads keys, and was called by a script. */
  isCounting = false;
  #keys: Set<ByteString> | undefined = new Set();
  #sizeBytes = 0;

  /** Undefined if there are too many. */
  get keys(): readonly ByteString[] | undefined {
    return this.#keys && [...this.#keys];
  }

  add(key: ByteString): void {
    if (!this.isCounting || this.#keys === undefined || this.#keys.has(key)) return;
    this.#sizeBytes += key.length;
    if (this.#keys.add(key).size > MAX_KEYS || this.#sizeBytes > MAX_KEY_BYTES)
      this.#keys = undefined;
  }
}
