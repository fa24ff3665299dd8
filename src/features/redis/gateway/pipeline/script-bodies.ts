/**
 * The bodies of the scripts that this gateway's clients have loaded. The leader caches compiled
 * scripts, but may lack any of them, so the gateway supplies them again and clients see no NOSCRIPT.
 *
 * Each user has its own scripts, so that it can neither find nor flush those of another.
 */

import { createHash } from 'node:crypto';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Arguments, Command } from '../../engine/model/command.ts';
import { evictUnused, type Evictable } from '../../engine/scripting/second-chance.ts';
import { MAX_REDIS_SCRIPTS } from '../../../../core/base/limits.ts';
import { copyOf } from '../model/units.ts';

export interface CachedScript extends Evictable {
  readonly body: ByteString;
  /** The script is known to compile, and has been offered to the other gateways. */
  isShared: boolean;
}

/** The scripts that a unit may need, by SHA-1 in lower case. */
export type Bodies = Map<string, CachedScript>;

export function sha1Of(body: ByteString): string {
  return createHash('sha1').update(body, 'latin1').digest('hex');
}

export class ScriptBodies {
  sizeBytes = 0;
  readonly #scripts = new Map<string, CachedScript>();
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#scripts.size;
  }

  get(user: number, sha1: string): CachedScript | undefined {
    const script = this.#scripts.get(keyOf(user, sha1));
    if (script !== undefined) script.isUsed = true;
    return script;
  }

  /** Returns the script, even if it is too large to be cached. */
  add(user: number, sha1: string, body: ByteString): CachedScript {
    if (body.length > this.#maxBytes) return { body, isUsed: false, isShared: false };
    const known = this.get(user, sha1);
    if (known !== undefined) return known;
    const excessBytes = this.sizeBytes + body.length - this.#maxBytes;
    this.sizeBytes -= evictUnused(this.#scripts, MAX_REDIS_SCRIPTS, excessBytes, sizeOf);
    const script = { body: copyOf(body), isUsed: false, isShared: false };
    this.#scripts.set(keyOf(user, sha1), script);
    this.sizeBytes += body.length;
    return script;
  }

  delete(user: number, sha1: string): void {
    this.#remove(keyOf(user, sha1));
  }

  clear(user: number): void {
    const prefix = keyOf(user, '');
    for (const key of this.#scripts.keys()) if (key.startsWith(prefix)) this.#remove(key);
  }

  /**
   * Returns the form in which a command that runs a script is sent, and adds the script to `bodies`.
   * Returns undefined if the script is unknown.
   */
  prepare(
    user: number,
    { takes, twin }: NonNullable<Command['script']>,
    args: Arguments,
    bodies: Bodies,
  ): Arguments | undefined {
    const given = args[1]!;
    const sha1 = takes === 'sha1' ? given.toLowerCase() : sha1Of(given);
    const known = this.get(user, sha1);
    if (known === undefined && takes === 'sha1') return undefined;
    bodies.set(sha1, known ?? this.add(user, sha1, given));
    return takes === 'sha1' || known === undefined ? args : args.with(0, twin).with(1, sha1);
  }

  #remove(key: string): void {
    this.sizeBytes -= this.#scripts.get(key)?.body.length ?? 0;
    this.#scripts.delete(key);
  }
}

function sizeOf({ body }: CachedScript): number {
  return body.length;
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
    const script = findCommand(args[0]!)?.script;
    if (script?.takes !== 'sha1') return args;
    const sha1 = args[1]!.toLowerCase();
    const body = unsent.get(sha1)?.body;
    unsent.delete(sha1);
    return body === undefined ? args : args.with(0, script.twin).with(1, body);
  });
}
