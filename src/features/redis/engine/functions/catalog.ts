/** The stored libraries of one owner. `kv/redis/libraries.ts` describes their keys. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_LIBRARY_BYTES } from '../../../../core/base/limits.ts';
import { SETTINGS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import {
  includesPrefixes,
  keyOfPrefixes,
  splitPrefixes,
} from '../../../../core/store/kv/model/prefixes.ts';
import {
  CODE_PREFIX,
  headOfOwner,
  INDEX_PREFIX,
  SHARED,
} from '../../../../core/store/kv/redis/libraries.ts';
import type { Context, Database } from '../model/command.ts';
import { CommandError, DiscardError } from '../model/errors.ts';
import { isRestricted, type Rights } from '../model/rights.ts';
import { cachePerNode } from '../scripting/compiled-scripts.ts';
import { keptStateOf } from '../scripting/kept-state.ts';
import { SHA1_LENGTH, sha1Hex } from '../scripting/sha1.ts';
import { Library } from './library.ts';

const ENTRY_WORK = 20;
const cacheOf = cachePerNode<Library>((library, node) => keptStateOf(node).resetLibrary(library));

/** An owner includes the restrictions, so a user that returns with more rights is another one (G62). */
export function ownerOf(rights: Rights): ByteString {
  return isRestricted(rights) ? headOfOwner(rights) + keyOfPrefixes(rights.prefixes) : SHARED;
}

/** Whether a user with these rights is the owner at some gateway, whose own prefixes may narrow the user's. */
export function mayBeOwner(rights: Rights, owner: ByteString): boolean {
  const head = headOfOwner(rights);
  if (!owner.startsWith(head)) return false;
  return includesPrefixes(rights.prefixes, splitPrefixes(owner.slice(head.length)));
}

export class Catalog {
  readonly #context: Context;
  readonly #db: Database;
  readonly #codeKey: ByteString;
  readonly #indexKey: ByteString;

  constructor(context: Context, owner = ownerOf(context.rights), db = SETTINGS_DATABASE) {
    this.#context = context;
    this.#db = context.database(db);
    this.#codeKey = CODE_PREFIX + owner;
    this.#indexKey = INDEX_PREFIX + owner;
  }

  /** Returns the code of each library by its name. */
  codes(): Map<ByteString, ByteString> {
    return new Map(this.#entries(this.#codeKey));
  }

  codeOf(name: ByteString): ByteString | undefined {
    return this.#db.collection(this.#codeKey, 'hash')?.get(name);
  }

  /** Returns the library that has the function whose name in lower case is `key`. */
  find(key: ByteString): Library | undefined {
    const entry = this.#entryOf(key);
    return entry === undefined ? undefined : this.#libraryOf(entry);
  }

  libraries(): Library[] {
    const entries = new Set(this.#entries(this.#indexKey).map(([, entry]) => entry));
    return Array.from(entries, (entry) => this.#libraryOf(entry));
  }

  /**
   * Stores all of the libraries or none. Each replaces the one of its name, and `flush` removes the
   * others. Code that is stored already needs no effect, so an application can start on a full store.
   * Its variables are reset all the same, as in Redis.
   */
  store(codes: readonly ByteString[], others: 'keep' | 'flush' = 'keep'): void {
    const added = new Map<ByteString, { code: ByteString; sha1: ByteString; library: Library }>();
    for (const code of codes) {
      const sha1 = sha1Hex(code, this.#context);
      const library = this.#compiled(sha1, () => code);
      if (added.has(library.name))
        throw new CommandError(`ERR Library '${library.name}' already exists`);
      added.set(library.name, { code, sha1, library });
    }
    const taken = new Set<ByteString>();
    for (const { library } of added.values()) {
      for (const [key, { name }] of library.functions) {
        const entry = others === 'keep' ? this.#entryOf(key) : undefined;
        if (taken.has(key) || (entry !== undefined && !added.has(nameIn(entry))))
          throw new CommandError(`ERR Function ${name} already exists`);
        taken.add(key);
      }
    }
    for (const { library } of added.values()) keptStateOf(this.#context.node).reload(library);
    if (others === 'flush') this.clear();
    const changed = [...added].filter(([name, { code }]) => this.codeOf(name) !== code);
    for (const [name] of changed) this.delete(name);
    for (const [name, { code, sha1, library }] of changed) {
      this.#put(this.#codeKey, name, code);
      for (const key of library.functions.keys()) this.#put(this.#indexKey, key, `${sha1} ${name}`);
    }
  }

  /** Returns whether the library existed. */
  delete(name: ByteString): boolean {
    if (this.codeOf(name) === undefined) return false;
    this.#db.edit(this.#codeKey, 'hash', { kind: 'hashRemove', field: name });
    for (const [field, entry] of this.#entries(this.#indexKey))
      if (nameIn(entry) === name)
        this.#db.edit(this.#indexKey, 'hash', { kind: 'hashRemove', field });
    return true;
  }

  clear(): void {
    this.#db.delete(this.#codeKey);
    this.#db.delete(this.#indexKey);
  }

  #put(key: ByteString, field: ByteString, value: ByteString): void {
    const { sizeBytes } = this.#db.edit(key, 'hash', { kind: 'hashPut', field, value });
    if (sizeBytes <= MAX_LIBRARY_BYTES) return;
    throw new DiscardError(
      `ERR the libraries would exceed ${MAX_LIBRARY_BYTES} bytes. Remove one with FUNCTION DELETE`,
    );
  }

  #entryOf(key: ByteString): ByteString | undefined {
    return this.#db.collection(this.#indexKey, 'hash')?.get(key);
  }

  #entries(key: ByteString): (readonly [ByteString, ByteString])[] {
    const hash = this.#db.collection(key, 'hash');
    this.#context.charge(ENTRY_WORK * (hash?.size ?? 0));
    return [...(hash?.entries() ?? [])];
  }

  #libraryOf(entry: ByteString): Library {
    return this.#compiled(entry.slice(0, SHA1_LENGTH), () => this.codeOf(nameIn(entry))!);
  }

  /** Owners share no entry of the cache, so not even a collision of SHA-1 passes code between them. */
  #compiled(sha1: ByteString, code: () => ByteString): Library {
    const cache = cacheOf(this.#context.node);
    const id = sha1 + this.#codeKey;
    let library = cache.get(id);
    if (library === undefined) cache.add(id, (library = new Library(code(), this.#context)));
    return library;
  }
}

function nameIn(entry: ByteString): ByteString {
  return entry.slice(SHA1_LENGTH + 1);
}
