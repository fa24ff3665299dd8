/**
 * The compiled scripts or libraries of one node, by SHA-1. A lost one is compiled again: the
 * gateway keeps the body of a script, and the state has the code of a library.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_COMPILED_SCRIPT_BYTES, MAX_COMPILED_SCRIPTS } from '../../../../core/base/limits.ts';
import { evictUnused, type Evictable } from './second-chance.ts';

interface Sized {
  readonly sizeBytes: number;
}

interface Entry<Script> extends Evictable {
  readonly script: Script;
}

export function cachePerNode<Script extends Sized>(
  onEvicted?: (script: Script, node: object) => void,
): (node: object) => CompiledScripts<Script> {
  const caches = new WeakMap<object, CompiledScripts<Script>>();
  const create = (node: object) => new CompiledScripts<Script>((each) => onEvicted?.(each, node));
  return (node) => caches.getOrInsertComputed(node, create);
}

class CompiledScripts<Script extends Sized> {
  /** In the order in which eviction examines them. */
  readonly #entries = new Map<ByteString, Entry<Script>>();
  readonly #onEvicted: (script: Script) => void;
  #sizeBytes = 0;

  constructor(onEvicted: (script: Script) => void) {
    this.#onEvicted = onEvicted;
  }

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
    this.#sizeBytes -= evictUnused(entries, MAX_COMPILED_SCRIPTS, excessBytes, (evicted) => {
      this.#onEvicted(evicted.script);
      return evicted.script.sizeBytes;
    });
    entries.set(sha1, { script, isUsed: false });
  }
}
