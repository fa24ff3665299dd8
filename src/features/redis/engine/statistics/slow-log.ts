/** The slow commands that this node has executed as the leader. They are kept only in its memory. */

import {
  arrayOfBytes,
  readByteString,
  type ByteString,
} from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../model/command.ts';
import type { Rights } from '../model/rights.ts';
import { coversAll, includesPrefixes } from '../../../../core/store/kv/model/prefixes.ts';

/** An entry takes up to 6 KiB, so the log has this limit whatever the setting says. */
const MAX_ENTRIES = 4_096;
/** Redis keeps this much of a command. */
export const MAX_LOGGED_ARGUMENTS = 32;
const MAX_ARGUMENT_BYTES = 128;

export interface Caller {
  /** The serial number of the user's credential, or 0 for the gateway's own. */
  readonly user: number;
  readonly rights: Rights;
}

export interface SlowCommand extends Caller {
  readonly id: number;
  readonly unixMs: number;
  readonly durationMs: number;
  readonly args: Arguments;
  readonly userName: ByteString;
}

/**
 * A user sees only its own commands. A client with the rights of its gateway sees those of all
 * callers whose keys it may read (G39).
 */
function maySee(viewer: Caller, { user, rights }: Caller): boolean {
  if (viewer.user !== 0 && viewer.user !== user) return false;
  return includesPrefixes(viewer.rights.prefixes, rights.prefixes);
}

/** A monitoring agent logs in as a reader of all keys, which also gets every counter of INFO. */
function isMonitor({ rights }: Caller): boolean {
  return !rights.mayWrite && coversAll(rights.prefixes) && rights.db === undefined;
}

export class SlowLog {
  /** The oldest entry is the first. */
  #entries: SlowCommand[] = [];
  #nextId = 0;

  get length(): number {
    return this.#entries.length;
  }

  add(entry: Omit<SlowCommand, 'id'>, maxLength: number): void {
    this.#entries.push({ ...entry, id: this.#nextId++ });
    this.trim(maxLength);
  }

  trim(maxLength: number): void {
    this.#entries.splice(0, this.#entries.length - Math.min(maxLength, MAX_ENTRIES));
  }

  /** The newest entry is the first. A monitoring user gets those of others without their arguments. */
  visibleTo(viewer: Caller): SlowCommand[] {
    const visible = this.#entries.flatMap((entry) => {
      if (maySee(viewer, entry)) return entry;
      return isMonitor(viewer) ? { ...entry, args: [...entry.args.slice(0, 1), '(redacted)'] } : [];
    });
    return visible.reverse();
  }

  /** A reader cannot remove the entries of others, even if it sees them. */
  reset(viewer: Caller): void {
    this.#entries = this.#entries.filter((entry) => {
      const isOwn = entry.user === viewer.user && !entry.rights.mayWrite;
      return !maySee(viewer, entry) || !(viewer.rights.mayWrite || isOwn);
    });
  }
}

/** Shortens a command of `count` arguments, of which `first` has at least those that are kept. */
export function shortenCommand(first: Arguments, count = first.length): ByteString[] {
  if (count <= MAX_LOGGED_ARGUMENTS) return first.map((bytes) => shorten(bytes));
  const kept = first.slice(0, MAX_LOGGED_ARGUMENTS - 1).map((bytes) => shorten(bytes));
  return [...kept, `... (${count - kept.length} more arguments)`];
}

/** Returns a copy, because an argument is a slice that keeps its whole batch alive. */
export function shorten(bytes: ByteString, maxBytes = MAX_ARGUMENT_BYTES): ByteString {
  const start = readByteString(arrayOfBytes(bytes.slice(0, maxBytes)));
  return bytes.length <= maxBytes ? start : `${start}... (${bytes.length - maxBytes} more bytes)`;
}
