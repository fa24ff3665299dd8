/** Sends commands to a server, and parses its replies without losing their types. */

import { connect, type Socket } from 'node:net';

import type { Arguments } from '../../../../../src/features/redis/engine/model/command.ts';
import type { ProtocolVersion } from '../../../../../src/features/redis/engine/model/reply.ts';

/** A reply as it was on the wire: its type byte and text, or a header followed by the elements. */
export type WireReply = string | WireReply[];

/** Pipelines the commands on one connection, and returns their replies. */
export type Exchange = (commands: readonly Arguments[]) => Promise<WireReply[]>;

/** Parses as many whole replies as the bytes contain, and returns them with the rest. */
export function parseReplies(bytes: string): [WireReply[], string] {
  let at = 0;
  const parse = (): WireReply | undefined => {
    const end = bytes.indexOf('\r\n', at);
    if (end < 0) return undefined;
    const line = bytes.slice(at, end);
    const length = Number(line.slice(1));
    at = end + 2;
    if (!'$*%~>'.includes(line[0]!)) return line;
    if (length < 0) return `null ${line[0]}`;
    if (line[0] === '$') {
      at += length + 2;
      return at > bytes.length ? undefined : `$${bytes.slice(end + 2, at - 2)}`;
    }
    const items: WireReply[] = [line];
    while (items.length <= length * (line[0] === '%' ? 2 : 1)) {
      const item = parse();
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  };
  const replies: WireReply[] = [];
  for (;;) {
    const start = at;
    const reply = parse();
    if (reply === undefined) return [replies, bytes.slice(start)];
    replies.push(reply);
  }
}

export class SocketExchange {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<string>;

  /** Gets each message of a RESP3 subscription, and the number of replies of the batch before it. */
  onMessage: ((message: WireReply[], replyCount: number) => void) | undefined;

  private constructor(path: string) {
    this.#socket = connect(path).setEncoding('latin1');
    this.#chunks = this.#socket[Symbol.asyncIterator]() as AsyncIterator<string>;
  }

  static async open(path: string, protocol: ProtocolVersion): Promise<SocketExchange> {
    const opened = new SocketExchange(path);
    await opened.exchange([['HELLO', String(protocol)]]);
    return opened;
  }

  readonly exchange: Exchange = async (commands) => {
    const encoded = commands.map(
      (args) =>
        `*${args.length}\r\n${args.map((each) => `$${each.length}\r\n${each}\r\n`).join('')}`,
    );
    this.#socket.write(encoded.join(''), 'latin1');
    const replies: WireReply[] = [];
    let unparsed = '';
    while (replies.length < commands.length) {
      const chunk = await this.#chunks.next();
      if (chunk.done === true) throw new Error('the server closed the connection');
      const [parsed, rest] = parseReplies(unparsed + chunk.value);
      for (const reply of parsed) {
        if (Array.isArray(reply) && reply[1] === '$pmessage')
          this.onMessage?.(reply, replies.length);
        else replies.push(reply);
      }
      unparsed = rest;
    }
    return replies;
  };

  close(): void {
    this.#socket.destroy();
  }
}
