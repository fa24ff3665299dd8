import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { integerOf, optionOf } from './arguments.ts';
import { syntaxError } from './errors.ts';

/**
 * Reads a command's arguments from left to right, beginning after its name. A missing argument is a
 * syntax error, so an option need not check that its values follow.
 *
 * If a command has several faults, Redis reports the one that it checks first, which is not always
 * the leftmost. A command then takes the argument with `next`, and parses it later.
 */
export class ArgumentCursor {
  /** The whole command with its name, wherever the cursor is. */
  readonly all: readonly ByteString[];
  #at = 1;

  constructor(all: readonly ByteString[]) {
    this.all = all;
  }

  /** The number of arguments that have not been read. */
  get left(): number {
    return this.all.length - this.#at;
  }

  /** Whether an argument is left. */
  hasNext(): boolean {
    return this.#at < this.all.length;
  }

  next(): ByteString {
    if (this.#at >= this.all.length) throw syntaxError();
    return this.all[this.#at++]!;
  }

  /** Returns undefined if no argument is left. */
  optional(): ByteString | undefined {
    return this.hasNext() ? this.next() : undefined;
  }

  /** Returns the next argument, if there is one, and leaves it unread. */
  peek(): ByteString | undefined {
    return this.hasNext() ? this.all[this.#at] : undefined;
  }

  /** Reads a keyword or a subcommand, and returns it in lower case. */
  option(): string {
    return optionOf(this.next());
  }

  /** Reads the next argument only if it is this keyword, which is given in lower case. */
  accept(keyword: string): boolean {
    if (optionOf(this.peek()) !== keyword) return false;
    this.#at += 1;
    return true;
  }

  /** Reads one of these keywords, which are given in lower case. Any other is a syntax error. */
  oneOf<const Keyword extends string>(keywords: readonly Keyword[]): Keyword {
    const option = this.option() as Keyword;
    if (!keywords.includes(option)) throw syntaxError();
    return option;
  }

  /** Reads an integer as `integerOf` does. */
  integer(error?: string): number {
    return integerOf(this.next(), error);
  }

  /** Reads exactly `count` arguments. */
  take(count: number): ByteString[] {
    if (count > this.left) throw syntaxError();
    return this.all.slice(this.#at, (this.#at += count));
  }

  /** Reads all arguments that are left. */
  rest(): ByteString[] {
    return this.take(this.left);
  }

  /** Throws a syntax error if an argument is left. */
  end(): void {
    if (this.hasNext()) throw syntaxError();
  }
}
