/**
 * The compiled scripts of one node, by SHA-1. Losing one is harmless, because the gateway keeps the
 * body and sends it again.
 */

import type { ByteString } from '../../codec/byte-string.js';
import { MAX_COMPILED_SCRIPT_BYTES, MAX_COMPILED_SCRIPTS } from '../../limits.js';
import type { Script } from './script.js';

interface Entry {
  readonly script: Script;
  /** Whether the script has run since eviction last passed over it. */
  wasUsed: boolean;
}

export class CompiledScripts {
  /** In the order in which eviction examines them. */
  readonly #entries = new Map<ByteString, Entry>();
  #sizeBytes = 0;

  get(sha1: ByteString): Script | undefined {
    const entry = this.#entries.get(sha1);
    if (entry !== undefined) entry.wasUsed = true;
    return entry?.script;
  }

  /** Adds a script that the cache lacks. Scripts in use outlive those that ran only once. */
  add(sha1: ByteString, script: Script): void {
    const entries = this.#entries;
    this.#sizeBytes += script.sizeBytes;
    for (const [oldest, entry] of entries) {
      if (entries.size < MAX_COMPILED_SCRIPTS && this.#sizeBytes <= MAX_COMPILED_SCRIPT_BYTES)
        break;
      entries.delete(oldest);
      if (entry.wasUsed) entries.set(oldest, { script: entry.script, wasUsed: false });
      else this.#sizeBytes -= entry.script.sizeBytes;
    }
    entries.set(sha1, { script, wasUsed: false });
  }
}
