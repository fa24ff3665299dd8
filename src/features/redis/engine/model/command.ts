/** What a Redis command declares, and what it can use while the leader executes it. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Page } from '../../../../core/store/kv/redis/collections/collection.ts';
import type { QueueCandidate } from '../../../../core/store/kv/redis/directory/key-directory.ts';
import type {
  CollectionOf,
  CollectionType,
  Edit,
  RedisValue,
} from '../../../../core/store/kv/redis/model/effect.ts';
import type { Selection } from '../../../../core/store/kv/redis/replacement.ts';
import type { ArgumentCursor } from './argument-cursor.ts';
import type { EventClass } from './notifications.ts';
import type { Aggregate, ProtocolVersion, Reply } from './reply.ts';
import type { Rights } from './rights.ts';
import type { StringValue } from '../../../../core/store/kv/model/paged-string.ts';

/** A command's name, followed by its arguments. */
export type Arguments = readonly ByteString[];

/**
 * What COMMAND INFO says about a command, although omnikv itself does not use it: flags, categories
 * besides those of its group, and the flags of its keys. If the other keys differ from the first, their
 * flags follow. A command without hints gets cautious defaults, and a test compares all with Redis.
 */
export type Hint =
  | 'fast'
  | 'denyoom'
  | `@${'admin' | 'dangerous' | 'connection' | 'set' | 'sortedset' | 'list'}`
  | `${'RO' | 'RW' | 'OW' | 'RM'}${'' | ' access'}${'' | ' insert' | ' update' | ' delete'}`
  | `RW ${'access update' | 'delete'} variable_flags`
  | 'not_key';

export interface CommandSignature {
  /** The name in lower case. */
  readonly name: string;
  /** The number of arguments including the name, or the negated minimum, as in Redis. */
  readonly arity: number;
  /** The arity of each subcommand, by its name in lower case. Other subcommands are rejected. */
  readonly subcommands?: Readonly<Record<string, number>>;
  /** The feature of Redis that the other subcommands belong to, for their error. */
  readonly lacks?: string;
  /** Whether the command is administrative and gets a line in the audit log, or which subcommands are. */
  readonly audited?: true | readonly string[];
  /** The hints of the command, or of its subcommands unless they have their own. */
  readonly hints?: readonly Hint[];
  readonly subcommandHints?: Readonly<Record<string, readonly Hint[] | undefined>>;
}

/** Where COMMAND INFO says that the keys are. A negative `last` counts from the end. */
export type KeyPositions = readonly [first: number, last: number, step: number];

export const NO_KEYS: KeyPositions = [0, 0, 0];
export const ONE_KEY: KeyPositions = [1, 1, 1];
export const TWO_KEYS: KeyPositions = [1, 2, 1];
export const ALL_KEYS: KeyPositions = [1, -1, 1];

/** Keys whose positions depend on the arguments. */
export type MovableKeys =
  /** The argument at this position is the number of the keys that follow it. */
  | { readonly kind: 'counted'; readonly at: number }
  /** The first half of the arguments after STREAMS, whose earliest position is `from`. */
  | { readonly kind: 'streams'; readonly from: number }
  /** A destination follows the last of these keywords among the options, which begin at `from`. */
  | { readonly kind: 'store'; readonly from: number; readonly keywords: readonly string[] }
  /** The keys that the patterns of SORT name, which depend on the data, and the key after its STORE. */
  | { readonly kind: 'sort' };

/** For a command whose argument at this position is the number of the keys that follow it. */
export function countedKeys(at: number, keys = NO_KEYS): Pick<Command, 'keys' | 'movableKeys'> {
  return { keys, movableKeys: { kind: 'counted', at } };
}

export interface Command extends CommandSignature {
  /**
   * A `read` has no effects, so it needs no log entry. A `write` needs the role of a writer. A
   * `script` may write, and its rights are checked for each command that it calls.
   */
  readonly access: 'read' | 'write' | 'script';
  readonly keys: KeyPositions;
  readonly movableKeys?: MovableKeys;
  /** These subcommands only read, whatever `access` says. */
  readonly readingSubcommands?: readonly string[];
  /** The command runs a script or a function. */
  readonly runsLua?: boolean;
  /** The command runs the script in its first argument. `twin` is the command for the other form. */
  readonly script?: { readonly takes: 'body' | 'sha1'; readonly twin: string };
  /** The command may call `Context.block`, so the later commands of its connection must wait. */
  readonly mayBlock?: boolean;
  /** Without this keyword, in lower case, the command never blocks, and can be pipelined. */
  readonly blocksOnlyWith?: string;
  /** What a blocked pop waits for: an element of a list, or a member of a sorted set. */
  readonly waitsFor?: 'element' | 'member';
  /** The blocking command adds what it pops to its second key, and so may wake other clients. */
  readonly isBlockingMove?: boolean;
  /** Each argument after the key is a new element, which can serve one blocked client. */
  readonly isPush?: boolean;
  /** The command enqueues a job. Its caller can handle an error, so it waits for no quorum (G31). */
  readonly isProducer?: boolean;
  /** The reply may depend on the numbers of subscribers, so the gateway's must be current (G18). */
  readonly countsSubscribers?: boolean;
  /** The command empties databases. Below feature level 5, the gateway may have to do that in parts. */
  readonly isFlush?: boolean;
  /** Scripts may not call the command. */
  readonly isBannedInScripts?: boolean;
  /** Only a gateway sends the command. Clients and scripts find it unknown. */
  readonly isInternal?: boolean;
  /** The client's command for which a gateway sends this internal one, as statistics name it. */
  readonly standsFor?: string;
  /**
   * Executes the command, whose arity has been checked. It may throw a `CommandError`, which keeps
   * its earlier effects, so it checks its arguments and the types of its keys first.
   */
  run(args: ArgumentCursor, context: Context): Reply;
}

/** Both methods throw a `DiscardError` once the budget of the command, script or EXEC is used up. */
export interface Meter {
  /** A charge of 1 stands for 10 to 20 ns of CPU time. A loop over elements charges for each. */
  charge(work: number): void;
  /** Counts memory that is about to be allocated. */
  allocate(bytes: number): void;
}

/** What a blocking command waits for. */
export interface Wait {
  readonly keys: readonly ByteString[];
  /** 0 means without end. */
  readonly timeoutMs: number;
  /** The command for the next attempts, if it differs, such as XREAD with `$` resolved. */
  readonly retry?: Arguments | undefined;
}

/** A TTL as a command gives it. */
export interface Ttl {
  /** The time left. */
  readonly ms: number;
  /** The Unix time in ms, if the command gave an absolute time. */
  readonly unixMs?: number | undefined;
}

/** A user whose password has been verified. */
export interface Login {
  readonly serial: number;
  readonly rights: Rights;
}

export interface Context extends Meter {
  /** Reports a string that a script receives. A large one earns the work of handling it (G13). */
  noteValue(sizeBytes: number): void;
  /** The selected database. SELECT replaces it until the end of the EXEC or the script. */
  db: Database;
  /** The protocol in which the reply will be written, or in which a script will see it. */
  protocol: ProtocolVersion;
  /** The leader's Unix time, which stands still during a command, script or EXEC. */
  readonly wallMs: number;
  /** The same moment in log time, in which deadlines are stored. */
  readonly logMs: number;
  /** The feature level that the log has reached. */
  readonly level: number;
  /** Whether a blocking command is being tried again after one of its keys has changed. */
  readonly isRetry: boolean;
  /** Whether a script has called the command. */
  readonly isInScript: boolean;
  /** The serial number of the user's credential, or 0 for the gateway's own. */
  readonly user: number;
  /** For commands that omit what the user may not see. Each access is checked in any case. */
  readonly rights: Rights;
  /** What the store uses and may use under the quota. */
  readonly usage: { readonly usedBytes: number; readonly quotaBytes: number | undefined };

  database(index: number): Database;
  swapDatabases(a: number, b: number): void;
  /** Exchanges the selection with the staging area. The command must use no database afterwards. */
  exchange(selection: Selection): void;
  /** Returns a number from 0 up to, but not including, 1. */
  random(): number;
  /** Throws a `DiscardError` unless the user may use keys and channels that begin like `name`. */
  checkRights(name: ByteString): void;
  /** The work that the unit has used so far, and the memory that it has allocated. */
  readonly usedWork: number;
  readonly allocatedBytes: number;
  /** Returns the user with this name, if its password has this SHA-256 in hex. */
  logIn(name: ByteString, passwordHash: ByteString): Login | undefined;
  rightsOfUser(name: ByteString): Rights | undefined;
  publish(channel: ByteString, message: ByteString): void;
  /**
   * Reports a key-space event after the change that it describes, if its class is on. `db` defaults
   * to the selected database. Commands do not report `new` and `expired`, which follow from their
   * effects, except for a key that they delete by an expiry in the past: that is a `del`.
   */
  notify(eventClass: EventClass, event: string, key: ByteString, db?: Database): void;
  /** Returns a setting that the cluster stores, or undefined if it has its default. */
  setting(name: string): ByteString | undefined;
  /**
   * Stores a short setting, or (undefined) restores its default. The caller checks the value and the
   * user's rights. A change needs feature level 5, and fits even a full store.
   */
  setSetting(name: string, value: ByteString | undefined): void;
  /** Returns the command with this name, in any case. */
  find(name: ByteString): Command | undefined;
  /** Runs a command for a script, whose arity the caller has checked. A `CommandError` is returned. */
  call(command: Command, args: Arguments): Reply;
  /**
   * Asks the gateway to try again when one of the keys changes. Inside EXEC or a script, and at the
   * timeout, the client gets `otherwise`, which this method returns.
   */
  block(wait: Wait, otherwise: Reply): Reply;
  /**
   * Call this before popping from the key. The gateway then learns the key's deadline, which it needs
   * if it must put the elements back after the key has gone (G102).
   */
  notePop(key: ByteString): void;
  /**
   * Builds and charges for a reply of exactly `length` items. A large reply to a lone read is sent
   * in parts, so `items` may run later: it may use collections that the command has fetched, but
   * not this context. The result must be the command's whole reply.
   */
  items(aggregate: Aggregate, length: number, items: Iterable<Reply>): Reply;
  /**
   * Builds and charges for a bulk string of `value[from, to)`. A long reply to a lone read refers to the
   * stored bytes, so the command must only return the result, alone or as an item.
   */
  bulk(value: StringValue, from?: number, to?: number): Reply;
  /** See `RedisOverlay.subscriberRecords`. */
  readonly subscriberRecords: Map<string, readonly CollectionOf<'hash'>[]>;
  /** Identifies the node, so that a cache of compiled scripts can outlive the command. */
  readonly node: object;
}

/**
 * One database, with the effects of earlier commands. Every method checks the user's rights and the
 * limits on keys, values and TTLs, charges for its own work, and treats what is overdue as missing.
 * A collection that was fetched before an edit of its key is stale; use the one that `edit` returns.
 */
export interface Database {
  readonly index: number;
  counts(): {
    readonly keyCount: number;
    /** The keys with a TTL. */
    readonly expiringCount: number;
    /** The hashes that have a field with a TTL. This count omits changes that are not applied yet. */
    readonly expiringHashCount: number;
  };
  get(key: ByteString): RedisValue | undefined;
  /** Like `get`, but the LRU policies do not count it as a use. */
  peek(key: ByteString): RedisValue | undefined;
  has(key: ByteString): boolean;
  /** Throws WRONGTYPE if the key holds something else, as `collection` does. */
  string(key: ByteString): ByteString | undefined;
  /** Like `string`, but never copies a long one. It is for commands that need only a part. */
  stringView(key: ByteString): StringValue | undefined;
  collection<Type extends CollectionType>(
    key: ByteString,
    type: Type,
  ): CollectionOf<Type> | undefined;
  /** The time left, which is at least 1 ms. Undefined if the key, or its field, has no TTL. */
  ttl(key: ByteString, field?: ByteString): Ttl | undefined;

  /** Replaces whatever the key holds. `ttl` is at least 1 ms, or `keep`, or undefined for none. */
  set(key: ByteString, value: ByteString, ttl?: number | Ttl | 'keep'): void;
  /**
   * Overwrites part of a string, which is created or padded with zeros. If `replacedCount` differs from
   * the number of `bytes`, the rest of the string moves. Returns the new length.
   */
  patch(key: ByteString, offset: number, bytes: ByteString, replacedCount?: number): number;
  /** Sets or (undefined) removes the TTL of a key that exists. */
  expire(key: ByteString, ttl: number | Ttl | undefined): void;
  /** Returns whether the key existed. */
  delete(key: ByteString): boolean;
  /** Replaces `targetKey` by a copy of a key that exists, with its TTL. */
  copy(key: ByteString, target: Database, targetKey: ByteString): void;
  /**
   * Edits the key's collection, which is created if the key is missing, and deleted if it ends
   * empty (except a stream). Returns the collection after the edit. Throws WRONGTYPE.
   */
  edit<Type extends CollectionType>(key: ByteString, type: Type, edit: Edit): CollectionOf<Type>;
  /**
   * Like `edit` for each of at least one edit, but builds whole leaves if they are many. Only the last may
   * leave the collection empty. Returns its size after the edits.
   */
  editAll(key: ByteString, type: CollectionType, edits: readonly Edit[]): number;
  /** Deletes all keys. */
  clear(): void;

  /** Examines about `count` keys, and returns those that begin with `prefix`, even if overdue. */
  page(cursor: number, count: number, prefix: ByteString): Page<ByteString>;
  /** Like `page`, for lists, sorted sets and streams. It omits what the user may not read (G94). */
  queuePage(cursor: number, prefix: ByteString): Page<QueueCandidate>;
  withoutOverdue(keys: readonly ByteString[]): readonly ByteString[];
  randomKey(): ByteString | undefined;
}

export function onlyReads({ access, readingSubcommands }: Command, args: Arguments): boolean {
  return access === 'read' || readingSubcommands?.includes(args[1]?.toLowerCase() ?? '') === true;
}

/** Implements a row of `HIDDEN`, the table of the commands that only omnikv's own programs send. */
export function hiddenCommand(
  { name, arity, access }: Pick<Command, 'name' | 'arity' | 'access'>,
  run: Command['run'],
  more: Partial<Command> = {},
): Command {
  return { name, arity, access, keys: NO_KEYS, isInternal: true, run, ...more };
}

export function readCommand(
  name: string,
  arity: number,
  run: Command['run'],
  more: Partial<Command> = {},
): Command {
  return { name, arity, access: 'read', keys: ONE_KEY, run, ...more };
}

export function writeCommand(
  name: string,
  arity: number,
  run: Command['run'],
  more: Partial<Command> = {},
): Command {
  return { name, arity, access: 'write', keys: ONE_KEY, run, ...more };
}

/** Gives all commands the same properties in the same order, so that V8 can cache their offsets. */
export function withOneShape<Each extends CommandSignature>(commands: readonly Each[]): Each[] {
  const names = [...new Set(commands.flatMap(Object.keys))] as (keyof Each)[];
  return commands.map(
    (command) => Object.fromEntries(names.map((name) => [name, command[name]])) as unknown as Each,
  );
}
