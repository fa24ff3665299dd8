/** The client's side of the Redis protocol. It shares no code with the gateway's side. */

import type { Arguments } from '../../../features/redis/engine/model/command.ts';

/** A string is split at its spaces. */
export type CommandLine = string | Arguments;

export function argumentsOf(line: CommandLine): Arguments {
  return typeof line === 'string' ? line.split(' ') : line;
}

export function encodeArguments(args: Arguments): string {
  return `*${args.length}\r\n${args.map((bytes) => `$${bytes.length}\r\n${bytes}\r\n`).join('')}`;
}

/** An error begins with its code, unlike a negative number in a string. */
export function isErrorReply(reply: unknown): reply is string {
  return typeof reply === 'string' && /^-[A-Z]/.test(reply);
}

export function isNullReply(reply: unknown): boolean {
  return reply === null || reply === '*-1';
}

export interface ReplyHandlers {
  onReply(reply: unknown): void;
  /** Receives a message of a subscription or of client tracking. */
  onMessage(message: unknown[]): void;
}

/**
 * Parses RESP2 and RESP3. A status becomes `+OK`, an error `-ERR …`, an integer a number, the null
 * array `*-1`, and every aggregate an array.
 */
export class ReplyParser {
  readonly #handlers: ReplyHandlers;
  /** The aggregates that have begun, and how many items each still lacks. */
  readonly #open: { readonly items: unknown[]; left: number }[] = [];

  constructor(handlers: ReplyHandlers) {
    this.#handlers = handlers;
  }

  /** Returns the incomplete end of the text, which the caller must pass again with further bytes. */
  parse(text: string): string {
    let at = 0;
    for (let end; (end = text.indexOf('\r\n', at)) >= 0;) {
      const [type, line] = [text[at]!, text.slice(at + 1, end)];
      const length = Number(line);
      const isBulk = '$='.includes(type) && length >= 0;
      if (isBulk && text.length < end + length + 4) break;
      at = isBulk ? end + length + 4 : end + 2;
      if (isBulk) this.#add(text.slice(end + 2, at - 2));
      else if (type === ':') this.#add(length);
      else if (type === '$' || type === '_') this.#add(null);
      else if (!'*>~%'.includes(type) || length < 0) this.#add(type + line);
      else if (length === 0) this.#add([]);
      else this.#open.push({ items: [], left: type === '%' ? 2 * length : length });
    }
    return text.slice(at);
  }

  #add(value: unknown): void {
    const parent = this.#open.at(-1);
    if (parent !== undefined) {
      parent.items.push(value);
      if (--parent.left === 0) this.#add(this.#open.pop()!.items);
    } else if (
      Array.isArray(value) &&
      /^(?:[ps]?message|invalidate|tracking-redir-broken)$/.test(String(value[0]))
    ) {
      this.#handlers.onMessage(value);
    } else this.#handlers.onReply(value);
  }
}
