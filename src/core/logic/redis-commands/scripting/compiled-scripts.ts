/**
 * The compiled scripts of one node, by SHA-1. Losing one is harmless, because the gateway keeps the
 * body and sends it again.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { MAX_COMPILED_SCRIPT_BYTES, MAX_COMPILED_SCRIPTS } from '../../../base/limits.js';
import type { Script } from './script.js';
import { evictUnused, type Evictable } from './second-chance.js';

interface Entry extends Evictable {
  readonly script: Script;
}

export class CompiledScripts {
  /** In the order in which eviction examines them. */
  readonly #entries = new Map<ByteString, Entry>();
  #sizeBytes = 0;

  get(sha1: ByteString): Script | undefined {
    const entry = this.#entries.get(sha1);
    if (entry !== undefined) entry.isUsed = true;
    return entry?.script;
  }

  /** Adds a script that the cache lacks. */
  add(sha1: ByteString, script: Script): void {
    const entries = this.#entries;
    this.#sizeBytes += script.sizeBytes;
    const excessBytes = this.#sizeBytes - MAX_COMPILED_SCRIPT_BYTES;
    this.#sizeBytes -= evictUnused(entries, MAX_COMPILED_SCRIPTS, excessBytes, sizeOf);
    entries.set(sha1, { script, isUsed: false });
  }
}

function sizeOf({ script }: Entry): number {
  return script.sizeBytes;
}
