/** Encodes replies as RESP2 or RESP3, and collects them so that one write can carry many. */

import type { ByteString } from '../model/byte-string.js';
import type { Reply } from '../model/reply.js';

export type ProtocolVersion = 2 | 3;

/** Output is passed on at about this size, so that no reply has to fit into one string. */
const PIECE_BYTES = 64 * 1024;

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
        const { text } = reply;
        this.#output += isResp3 ? `=${text.length + 4}\r\ntxt:${text}\r\n` : bulk(text);
        return;
      }
      case 'map': {
        const { length } = reply.items;
        this.#writeItems(isResp3 ? `%${length / 2}\r\n` : `*${length}\r\n`, reply.items);
        return;
      }
      case 'set':
        this.#writeItems(`${isResp3 ? '~' : '*'}${reply.items.length}\r\n`, reply.items);
    }
  }

  #writeItems(header: ByteString, items: readonly Reply[]): void {
    this.#output += header;
    for (const item of items) this.write(item);
  }
}

function bulk(bytes: ByteString): ByteString {
  return `$${bytes.length}\r\n${bytes}\r\n`;
}
