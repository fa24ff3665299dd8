/**
 * A data command is a function from its arguments to a plan, which says what to ask of the cluster
 * and how to turn the answer into a reply. The command itself sends nothing.
 */

import type { Request, ResponseTo } from '../../client/index.js';
import type { Statement } from '../../kv/operations/index.js';
import type { StatementReply } from '../../kv/operations/replies.js';
import type { ByteString } from '../../codec/byte-string.js';
import type { Arguments, CommandSignature } from '../model/connection.js';
import type { Reply } from '../../keyspace/model/reply.js';

export type Plan = Step | Update | Task;

/** The replies to a step's statements begin at `replies[at]`. */
export type ReplyBuilder = (replies: readonly StatementReply[], at: number) => Reply;

/** Statements that can share a transaction with those of other commands and connections. */
export interface Step {
  readonly kind: 'step';
  readonly statements: readonly Statement[];
  /** True if the statements are all `read`, `probe` or `probeTtl`, which need no log entry. */
  readonly isRead: boolean;
  readonly reply: ReplyBuilder;
  /** Outside MULTI, this replaces a step that is too large for one request. It is not atomic. */
  readonly inParts: Task['run'] | undefined;
}

/**
 * Computes a key's next value from its current one. The gateway reads the key, and writes the
 * result if the key has not changed meanwhile. The key keeps its TTL.
 */
export interface Update {
  readonly kind: 'update';
  readonly key: string;
  /** May be called several times, and may throw `CommandError`. */
  apply(current: ByteString | undefined): Updated;
}

export interface Updated {
  /** Undefined leaves the key as it is. */
  readonly value: ByteString | undefined;
  readonly reply: Reply;
}

/** Sends requests of its own, while no other command of its connection runs. */
export interface Task {
  readonly kind: 'task';
  readonly isRead: boolean;
  readonly run: (backend: Backend) => Promise<Reply>;
}

export interface Backend {
  /** Rejects with `UnknownOutcomeError` only if the outcome of a write can never be known. */
  send<R extends Request>(request: R): Promise<ResponseTo<R>>;
  /** Returns a uniform number in [0, 1). */
  random(): number;
}

/** The positions of the first and the last key, and the distance between keys, as in COMMAND. */
export type KeyPositions = readonly [first: number, last: number, step: number];

export const NO_KEYS: KeyPositions = [0, 0, 0];
export const ONE_KEY: KeyPositions = [1, 1, 1];
export const TWO_KEYS: KeyPositions = [1, 2, 1];
export const ALL_KEYS: KeyPositions = [1, -1, 1];

export interface DataCommand extends CommandSignature {
  readonly kind: 'read' | 'write';
  readonly keys: KeyPositions;
  /** The arity has been checked. Throws `CommandError` for other mistakes in the arguments. */
  plan(args: Arguments): Plan;
}

export function readCommand(
  name: string,
  arity: number,
  plan: DataCommand['plan'],
  keys = ONE_KEY,
): DataCommand {
  return { kind: 'read', name, arity, keys, plan };
}

export function writeCommand(
  name: string,
  arity: number,
  plan: DataCommand['plan'],
  keys = ONE_KEY,
): DataCommand {
  return { kind: 'write', name, arity, keys, plan };
}

export function readStep(
  statements: readonly Statement[],
  reply: ReplyBuilder,
  inParts?: Task['run'],
): Step {
  return { kind: 'step', statements, isRead: true, reply, inParts };
}

export function writeStep(
  statements: readonly Statement[],
  reply: ReplyBuilder,
  inParts?: Task['run'],
): Step {
  return { kind: 'step', statements, isRead: false, reply, inParts };
}

/** A step whose reply is already known. */
export function constant(reply: Reply): Step {
  return readStep([], () => reply);
}
