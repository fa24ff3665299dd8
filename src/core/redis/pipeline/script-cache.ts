/**
 * The bodies of the scripts that this gateway's clients have loaded. The leader caches compiled
 * scripts, but may lack any of them, so the gateway supplies them again and clients see no NOSCRIPT.
 *
 * Each user has its own scripts, so that it can neither find nor flush those of another.
 */

import { createHash } from 'node:crypto';

import type { ByteString } from '../../codec/byte-string.js';
import type { Arguments } from '../../keyspace/model/command.js';
import { MAX_REDIS_SCRIPTS } from '../../limits.js';
import { copyOf } from '../model/units.js';

/** The bodies that a unit may need, by SHA-1 in lower case. */
export type Bodies = Map<string, ByteString>;

const BY_SHA1 = /^evalsha(_ro)?$/i;

export function sha1Of(body: ByteString): string {
  return createHash('sha1').update(body, 'latin1').digest('hex');
}

export class ScriptCache {
  sizeBytes = 0;
  /** `isUsed` gives a script a second chance before it is evicted. */
  readonly #scripts = new Map<string, { readonly body: ByteString; isUsed: boolean }>();
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#scripts.size;
  }

  get(user: number, sha1: string): ByteString | undefined {
    const script = this.#scripts.get(keyOf(user, sha1));
    if (script !== undefined) script.isUsed = true;
    return script?.body;
  }

  add(user: number, sha1: string, body: ByteString): void {
    if (body.length > this.#maxBytes || this.get(user, sha1) !== undefined) return;
    for (const [oldest, script] of this.#scripts) {
      const fits = this.sizeBytes + body.length <= this.#maxBytes;
      if (fits && this.count < MAX_REDIS_SCRIPTS) break;
      this.#remove(oldest);
      if (script.isUsed) this.#insert(oldest, script.body);
    }
    this.#insert(keyOf(user, sha1), copyOf(body));
  }

  delete(user: number, sha1: string): void {
    this.#remove(keyOf(user, sha1));
  }

  clear(user: number): void {
    const prefix = keyOf(user, '');
    for (const key of this.#scripts.keys()) if (key.startsWith(prefix)) this.#remove(key);
  }

  /**
   * Returns the form in which EVAL, EVALSHA or their `_RO` variants are sent, and adds the script to
   * `bodies`. Returns undefined if the script is unknown.
   */
  prepare(user: number, name: string, args: Arguments, bodies: Bodies): Arguments | undefined {
    const isBySha1 = name.startsWith('evalsha');
    const sha1 = isBySha1 ? args[1]!.toLowerCase() : sha1Of(args[1]!);
    const known = this.get(user, sha1);
    if (known === undefined && isBySha1) return undefined;
    bodies.set(sha1, known ?? args[1]!);
    if (known === undefined) this.add(user, sha1, args[1]!);
    if (isBySha1 || known === undefined) return args;
    return args.with(0, name.replace('eval', 'evalsha')).with(1, sha1);
  }

  #insert(key: string, body: ByteString): void {
    this.#scripts.set(key, { body, isUsed: false });
    this.sizeBytes += body.length;
  }

  #remove(key: string): void {
    this.sizeBytes -= this.#scripts.get(key)?.body.length ?? 0;
    this.#scripts.delete(key);
  }
}

function keyOf(user: number, sha1: string): string {
  return `${user} ${sha1}`;
}

/**
 * Replaces the first remaining EVALSHA of each script by EVAL, which also caches the script for the
 * later ones. A transaction may call a large script thousands of times.
 */
export function withBodies(commands: readonly Arguments[], bodies: Bodies): Arguments[] {
  const unsent = new Map(bodies);
  return commands.map((args) => {
    const match = BY_SHA1.exec(args[0]!);
    const sha1 = match === null ? '' : args[1]!.toLowerCase();
    const body = unsent.get(sha1);
    unsent.delete(sha1);
    return body === undefined ? args : args.with(0, `eval${match![1] ?? ''}`).with(1, body);
  });
}
