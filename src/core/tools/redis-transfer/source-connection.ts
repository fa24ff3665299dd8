/** A connection to a Redis server, on which only reads are sent. It never reconnects. */

import { isIP } from 'node:net';

import type { Redis } from 'ioredis';

import { arrayOfBytes, readByteString, type ByteString } from '../../base/codec/byte-string.js';
import { isError, OmnikvError, reasonOf } from '../../base/errors.js';
import { RejectionError, type Answer, type Exchange } from './exchange.js';
import type { RedisAddress } from './redis-address.js';

export interface ConnectOptions {
  /** The certificates to trust in PEM, instead of the system's. */
  readonly authority: string | undefined;
  /** How long the server may stay silent. */
  readonly timeoutMs: number;
}

const NON_ASCII = /[\x80-\xff]/;

export class SourceConnection {
  readonly #redis: Redis;
  readonly #address: RedisAddress;
  #db = 0;
  /** The library reports the cause of a lost connection only as an event. */
  #cause: Error | undefined;

  private constructor(redis: Redis, address: RedisAddress) {
    this.#redis = redis;
    this.#address = address;
    redis.on('error', (error: Error) => (this.#cause ??= error));
  }

  /** The caller closes the connection. */
  static async open(address: RedisAddress, options: ConnectOptions): Promise<SourceConnection> {
    const { Redis } = await import('ioredis');
    const { host, port, isTls } = address;
    const tls = { ca: options.authority, ...(isIP(host) === 0 && { servername: host }) };
    const redis = new Redis({
      host,
      port,
      ...(isTls && { tls }),
      protocol: 2,
      lazyConnect: true,
      enableReadyCheck: false,
      enableOfflineQueue: false,
      disableClientInfo: true,
      retryStrategy: () => null,
      connectTimeout: options.timeoutMs,
      socketTimeout: options.timeoutMs,
      disconnectTimeout: 0,
    });
    const connection = new SourceConnection(redis, address);
    try {
      await redis.connect().catch((error: unknown) => Promise.reject(connection.#lost(error)));
      await connection.#authenticate();
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  readonly exchange: Exchange = async (db, commands) => {
    if (db !== this.#db) {
      const [answer] = await this.#send([['SELECT', String(db)]]);
      if (answer instanceof RejectionError) throw answer;
      this.#db = db;
    }
    return await this.#send(commands.map((args) => args.map(argumentOf)));
  };

  close(): void {
    this.#redis.disconnect();
  }

  /** The library would only print a warning about a password that the server does not expect. */
  async #authenticate(): Promise<void> {
    const { username, password, name } = this.#address;
    if (password === undefined && username === undefined) return;
    const credentials = username === undefined ? [password!] : [username, password ?? ''];
    const [answer] = await this.#send([['AUTH', ...credentials]]);
    if (!(answer instanceof RejectionError)) return;
    // A server without AUTH would quote the arguments.
    const reason = answer.message.replace(/, with args beginning with.*/s, '');
    throw new OmnikvError('OMNIKV_NOT_ALLOWED', `${name} rejected the login: ${reason}`, {
      suggestions: [
        'Check the user in the URL, and the password in --password-file or REDISCLI_AUTH.',
      ],
    });
  }

  async #send(commands: readonly (readonly (string | Buffer)[])[]): Promise<readonly Answer[]> {
    const pipeline = this.#redis.pipeline();
    for (const [name, ...args] of commands) pipeline.callBuffer(name as string, args);
    const results = await pipeline
      .exec()
      .catch((error: unknown) => Promise.reject(this.#lost(error)));
    return (results ?? []).map(([error, reply]) => {
      if (error === null) return answerOf(reply);
      if (error.name === 'ReplyError') return new RejectionError(error.message);
      throw this.#lost(error);
    });
  }

  #lost(error: unknown): OmnikvError {
    const cause = this.#cause ?? error;
    const { name, isTls } = this.#address;
    const message = `the connection to ${name} failed: ${reasonOf(cause).slice(0, 200)}`;
    if (isError(cause) && 'code' in cause && /CERT|SIGNATURE/.test(String(cause.code))) {
      const advice =
        'Use a host name that the certificate lists; --redis-ca FILE names its authority.';
      return new OmnikvError('OMNIKV_CERTIFICATE', message, { suggestions: [advice] });
    }
    const scheme = isTls ? 'a port without TLS needs redis://' : 'a port with TLS needs rediss://';
    return new OmnikvError('OMNIKV_UNREACHABLE', message, {
      suggestions: [`Check the host and the port; ${scheme}.`],
    });
  }
}

/** The library encodes strings as UTF-8. */
function argumentOf(bytes: ByteString): string | Buffer {
  return NON_ASCII.test(bytes) ? (arrayOfBytes(bytes) as Buffer) : bytes;
}

function answerOf(reply: unknown): Answer {
  if (reply instanceof Uint8Array) return readByteString(reply);
  return Array.isArray(reply) ? reply.map(answerOf) : (reply as number | null);
}
