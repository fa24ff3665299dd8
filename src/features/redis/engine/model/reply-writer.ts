/** Encodes replies as RESP2 or RESP3, and collects them so that one write can carry many. */

import { readByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Aggregate, ProtocolVersion, Reply } from './reply.ts';

export type { ProtocolVersion };

/** Output is passed on at about this size, so that no reply has to fit into one string. */
export const PIECE_BYTES = 64 * 1024;

export class ReplyWriter {
  protocol: ProtocolVersion = 2;
  readonly #onOutput: (bytes: ByteString) => void;
  #output: ByteString = '';

  constructor(onOutput: (bytes: ByteString) => void) {
    this.#onOutput = onOutput;
  }

  write(reply: Reply): void {
    if (typeof reply === 'string') this.#output += bulk(reply);
    else if (typeof reply !== 'object') this.#output += `:${reply}\r\n`;
    else if (reply === null) this.#output += this.protocol === 3 ? '_\r\n' : '$-1\r\n';
    else if ('kind' in reply) this.#writeTagged(reply);
    else this.#writeItems(`*${reply.length}\r\n`, reply);
    if (this.#output.length >= PIECE_BYTES) this.flush();
  }

  /** Passes on everything that has been written. */
  flush(): void {
    const output = this.#output;
    if (output === '') return;
    this.#output = '';
    this.#onOutput(output);
  }

  #writeTagged(reply: Extract<Reply, { kind: string }>): void {
    const isResp3 = this.protocol === 3;
    switch (reply.kind) {
      case 'status':
        this.#output += reply.text === 'OK' ? '+OK\r\n' : `+${reply.text}\r\n`;
        return;
      case 'error':
        this.#output += `-${reply.text}\r\n`;
        return;
      case 'nullArray':
        this.#output += isResp3 ? '_\r\n' : '*-1\r\n';
        return;
      case 'verbatim': {
        const { text, format = 'txt' } = reply;
        this.#output += isResp3 ? `=${text.length + 4}\r\n${format}:${text}\r\n` : bulk(text);
        return;
      }
      case 'double':
        this.#output += isResp3 ? `,${reply.text}\r\n` : bulk(reply.text);
        return;
      case 'bigNumber':
        this.#output += isResp3 ? `(${reply.text}\r\n` : bulk(reply.text);
        return;
      case 'bytes':
        this.#output += bulk(readByteString(reply.bytes));
        return;
      case 'boolean':
        this.#output += isResp3 ? `#${reply.value ? 't' : 'f'}\r\n` : `:${Number(reply.value)}\r\n`;
        return;
      case 'push':
        this.#writeItems(`${isResp3 ? '>' : '*'}${reply.items.length}\r\n`, reply.items);
        return;
      case 'map':
      case 'set':
        this.#writeItems(headerOf(reply.kind, reply.items.length, this.protocol), reply.items);
        return;
      case 'lazy':
        this.#writeItems(headerOf(reply.aggregate, reply.length, this.protocol), reply.items);
    }
  }

  #writeItems(header: ByteString, items: Iterable<Reply>): void {
    this.#output += header;
    for (const item of items) this.write(item);
  }
}

/** The line that precedes `length` items. The keys and the values of a map both count. */
export function headerOf(
  aggregate: Aggregate,
  length: number,
  protocol: ProtocolVersion,
): ByteString {
  if (protocol === 2 || aggregate === 'array') return `*${length}\r\n`;
  return aggregate === 'map' ? `%${length / 2}\r\n` : `~${length}\r\n`;
}

function bulk(bytes: ByteString): ByteString {
  return `$${bytes.length}\r\n${bytes}\r\n`;
}
