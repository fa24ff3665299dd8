/** One row of the table of hidden commands, and the decoders that several rows share. */

import { textOfBytes, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import type { Arguments } from '../model/command.ts';
import { RejectionError, type Answer } from './answers.ts';

/** The number of words as in `CommandSignature.arity`. `Args` exists only for the compiler. */
interface Signature<Args> {
  readonly arity: number;
  readonly args?: Args;
}

export type Words = readonly (ByteString | number)[];

export function takes<Args extends Words>(arity: number): Signature<Args> {
  return { arity };
}

export const NO_ARGUMENTS = takes<[]>(1);

/** The beginning of the error with which a leader rejects what the feature level does not allow. */
const UPGRADE_PENDING = 'ERR OMNIKV_UPGRADE_PENDING ';
const OLDER_LEADER =
  'the leader runs an older omnikv. Install this version on every node; for the next step, run: omnikv status';

export class HiddenCommand<Args extends Words = never, Value = unknown> {
  readonly access: 'read' | 'write';
  readonly name: string;
  readonly arity: number;
  readonly #valueOf: (answer: Answer) => Value;

  constructor(
    access: 'read' | 'write',
    name: string,
    signature: Signature<Args>,
    valueOf: (answer: Answer) => Value,
  ) {
    this.access = access;
    this.name = name;
    this.arity = signature.arity;
    this.#valueOf = valueOf;
  }

  encode(args: Readonly<Args>): Arguments {
    return [this.name, ...args.map(String)];
  }

  /**
   * Throws `OMNIKV_UPGRADE_PENDING` if the leader or the feature level is too old, and any other
   * rejection as it is.
   */
  decode(answer: Answer | undefined): Value {
    if (!(answer instanceof RejectionError)) return this.#valueOf(answer ?? null);
    const { message, isUnknownCommand } = answer;
    if (!isUnknownCommand && !message.startsWith(UPGRADE_PENDING)) throw answer;
    const obstacle = isUnknownCommand
      ? undefined
      : textOfBytes(message.slice(UPGRADE_PENDING.length));
    throw new OmnikvError('OMNIKV_UPGRADE_PENDING', obstacle ?? OLDER_LEADER);
  }

  /** Returns undefined for any rejection. */
  tryDecode(answer: Answer | undefined): Value | undefined {
    if (answer === undefined || answer instanceof RejectionError) return undefined;
    return this.#valueOf(answer);
  }
}

function declaring(access: 'read' | 'write') {
  return <Args extends Words, Value>(
    name: string,
    signature: Signature<Args>,
    valueOf: (answer: Answer) => Value,
  ) => new HiddenCommand(access, name, signature, valueOf);
}

export const read = declaring('read');
export const write = declaring('write');

export function text(answer: Answer | undefined): ByteString {
  return typeof answer === 'string' ? answer : malformed();
}

export function integer(answer: Answer | undefined): number {
  return typeof answer === 'number' ? answer : malformed();
}

export function flag(answer: Answer): boolean {
  return integer(answer) === 1;
}

/** For a reply whose caller only needs to know that it is no error. */
export function done(): true {
  return true;
}

export function orNull<Value>(valueOf: (answer: Answer) => Value) {
  return (answer: Answer): Value | null => (answer === null ? null : valueOf(answer));
}

export function listOf<Value>(valueOf: (answer: Answer) => Value) {
  return (answer: Answer): Value[] =>
    Array.isArray(answer) ? (answer as readonly Answer[]).map(valueOf) : malformed();
}

/** Decodes an array into an object, whose fields are given in the order of the items. */
export function fieldsOf<Fields extends object>(decoders: {
  readonly [Name in keyof Fields]: (answer: Answer) => Fields[Name];
}) {
  const entries = Object.entries<(answer: Answer) => unknown>(decoders);
  return (answer: Answer): Fields => {
    const items = listOf((item) => item)(answer);
    const fields = entries.map(([name, valueOf], at) => [name, valueOf(items[at] ?? null)]);
    return Object.fromEntries(fields) as Fields;
  };
}

function malformed(): never {
  throw new OmnikvError('OMNIKV_PROTOCOL', "the leader's reply to a hidden command is malformed");
}
