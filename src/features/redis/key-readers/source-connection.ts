/**
 * A connection to a Redis server, on which only reads are sent. It never reconnects. A client library
 * would create a promise for each command and a buffer for each element, which dominates an import.
 */

import { connect, isIP, type Socket } from 'node:net';

import { bytesOfText, writeByteString } from '../../../core/base/codec/byte-string.ts';
import { codeOf, isError, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { Arguments } from '../engine/model/command.ts';
import { AnswerParser, RejectionError, type Answer, type Exchange } from './exchange.ts';
import type { RedisAddress } from './redis-address.ts';

export interface ConnectOptions {
  /** The certificates to trust in PEM, instead of the system's. */
  readonly authority: string | undefined;
  /** The certificate may name this host instead of the one that is dialled. */
  readonly alias?: string;
  /** How long the server may stay silent. */
  readonly timeoutMs: number;
}

interface Pending {
  readonly count: number;
  readonly answers: Answer[];
  readonly resolve: (answers: readonly Answer[]) => void;
  readonly reject: (error: Error) => void;
}

const CR = 0x0d;
const LF = 0x0a;
const STRING = 0x24;
const ARRAY = 0x2a;
/** The header and the end of an argument, and the header of its command. */
const MAX_FRAMING_BYTES = 24;

export class SourceConnection {
  readonly #socket: Socket;
  readonly #address: RedisAddress;
  readonly #parser = new AnswerParser();
  readonly #pending: Pending[] = [];
  #db = 0;
  #failure: OmnikvError | undefined;

  private constructor(socket: Socket, address: RedisAddress, timeoutMs: number) {
    this.#socket = socket;
    this.#address = address;
    socket.setNoDelay().setTimeout(timeoutMs);
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => this.#fail(new Error('it was closed')));
    socket.on('timeout', () => {
      if (this.#pending.length > 0) this.#fail(new Error(`no answer within ${timeoutMs} ms`));
    });
  }

  /** The caller closes the connection. */
  static async open(address: RedisAddress, options: ConnectOptions): Promise<SourceConnection> {
    const { host, port, isTls, socketPath: path } = address;
    const target = path === undefined ? { host, port } : { path };
    const socket = isTls ? await connectWithTls(address, options) : connect(target);
    const connection = new SourceConnection(socket, address, options.timeoutMs);
    try {
      // The password must not be written before the certificate has been verified.
      await new Promise((resolve, reject) => {
        connection.#pending.push({ count: 0, answers: [], resolve, reject });
        socket.once(isTls ? 'secureConnect' : 'connect', () =>
          connection.#pending.shift()?.resolve([]),
        );
      });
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
    return await this.#send(commands);
  };

  close(): void {
    this.#socket.destroy();
  }

  async #authenticate(): Promise<void> {
    const { username, password, name } = this.#address;
    if (password === undefined && username === undefined) return;
    const credentials = username === undefined ? [password!] : [username, password ?? ''];
    const [answer] = await this.#send([['AUTH', ...credentials.map(bytesOfText)]]);
    if (!(answer instanceof RejectionError)) return;
    // A server without AUTH would quote the arguments.
    const reason = answer.message.replace(/, with args beginning with.*/s, '');
    throw new OmnikvError('OMNIKV_NOT_ALLOWED', `${name} rejected the login: ${reason}`, {
      suggestions: [
        'Check the user in the URL, and the password in --password-file or REDISCLI_AUTH.',
      ],
    });
  }

  #send(commands: readonly Arguments[]): Promise<readonly Answer[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (commands.length === 0) return Promise.resolve([]);
    this.#socket.write(encodeCommands(commands));
    return new Promise((resolve, reject) => {
      this.#pending.push({ count: commands.length, answers: [], resolve, reject });
    });
  }

  #receive(chunk: Buffer): void {
    try {
      for (const answer of this.#parser.add(chunk.toString('latin1'))) {
        const first = this.#pending[0];
        // A server in protected mode says so at once.
        if (first === undefined)
          throw isError(answer) ? answer : new Error('the server sent an unexpected reply');
        if (first.answers.push(answer) === first.count)
          this.#pending.shift()!.resolve(first.answers);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(cause: unknown): void {
    this.#failure ??= this.#lost(cause);
    this.close();
    for (const { reject } of this.#pending.splice(0)) reject(this.#failure);
  }

  #lost(cause: unknown): OmnikvError {
    const { name, isTls, socketPath } = this.#address;
    const message = `the connection to ${name} failed: ${reasonOf(cause).slice(0, 200)}`;
    if (/CERT|SIGNATURE/.test(codeOf(cause))) {
      const advice =
        'Use a host name that the certificate lists; --redis-ca FILE names its authority.';
      return new OmnikvError('OMNIKV_CERTIFICATE', message, { suggestions: [advice] });
    }
    const scheme = isTls ? 'a port without TLS needs redis://' : 'a port with TLS needs rediss://';
    return new OmnikvError('OMNIKV_UNREACHABLE', message, {
      suggestions: [
        socketPath === undefined
          ? `Check the host and the port; ${scheme}.`
          : 'Check that a Redis listens at this socket, and that its unixsocketperm admits your user.',
      ],
    });
  }
}

async function connectWithTls(
  { host, port }: RedisAddress,
  { authority, alias = host }: ConnectOptions,
): Promise<Socket> {
  const tls = await import('node:tls');
  return tls.connect({
    host,
    port,
    ca: authority,
    ...(isIP(host) === 0 && { servername: host }),
    checkServerIdentity: (_name, certificate) =>
      tls.checkServerIdentity(alias, certificate) && tls.checkServerIdentity(host, certificate),
  });
}

function encodeCommands(commands: readonly Arguments[]): Uint8Array {
  let maxBytes = 0;
  for (const args of commands) for (const arg of args) maxBytes += arg.length + MAX_FRAMING_BYTES;
  const bytes = Buffer.allocUnsafe(maxBytes);
  let at = 0;
  const writeLine = (text: string): void => {
    writeByteString(text, bytes, at);
    at += text.length;
    bytes[at++] = CR;
    bytes[at++] = LF;
  };
  for (const args of commands) {
    bytes[at++] = ARRAY;
    writeLine(String(args.length));
    for (const arg of args) {
      bytes[at++] = STRING;
      writeLine(String(arg.length));
      writeLine(arg);
    }
  }
  return bytes.subarray(0, at);
}
