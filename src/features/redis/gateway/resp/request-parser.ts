/**
 * Splits the bytes from a Redis client into commands. Requests are the same in RESP2 and RESP3:
 * arrays of bulk strings, or inline commands as a person types them.
 *
 * The parser accepts any bytes, and its results do not depend on how the stream was cut into
 * chunks. A length on the wire allocates nothing: memory grows only with the bytes that have
 * arrived (G2).
 */

import { MAX_REDIS_INLINE_BYTES } from '../../../../core/base/limits.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  ARGUMENT_OVERHEAD_BYTES,
  DEFAULT_MEMORY_LIMITS,
  describeTooLarge,
  type MemoryLimits,
} from '../model/memory-limits.ts';
import { splitInline } from './inline-command.ts';

/** A command's name, followed by its arguments. */
export type Request = ByteString[];

export interface RequestError {
  /**
   * `skipped`: the command is too large or was abandoned. The parser discards it and continues with
   * the next one. `protocol`: the stream cannot be followed, and the parser returns nothing more.
   */
  readonly kind: 'skipped' | 'protocol';
  /** The text of the error reply. */
  readonly message: ByteString;
  /** The name of a skipped command, if it has arrived and is not too long for a name. */
  readonly name?: ByteString | undefined;
}

/** Beyond these lengths, Redis reports a protocol error. */
const MAX_ARRAY_LENGTH = 2 ** 31 - 1;
const MAX_BULK_LENGTH = 512 * 1024 * 1024;
const MAX_UNAUTHENTICATED_ARRAY_LENGTH = 10;
const MAX_UNAUTHENTICATED_BULK_LENGTH = 16 * 1024;

const MAX_NAME_BYTES = 64;

const CR = 0x0d;
const LF = 0x0a;
const DOLLAR = 0x24;
const STAR = 0x2a;
const MINUS = 0x2d;
const ZERO = 0x30;

type State =
  | 'start'
  | 'inline'
  | 'arrayLength'
  | 'dollar'
  | 'bulkLength'
  | 'bulk'
  | 'cr'
  | 'lf'
  | 'failed';

type Limits = Pick<MemoryLimits, 'argumentCount' | 'commandBytes'>;

export class RequestParser {
  /** While this is false, Redis's much smaller limits for unauthenticated clients apply. */
  isAuthenticated = true;

  readonly #limits: Limits;
  /** A command of at most this size is within all limits for an authenticated client. */
  readonly #shortcutBytes: number;
  #chunk: ByteString = '';
  #at = 0;
  #state: State = 'start';

  #arguments: Request = [];
  #missingArguments = 0;
  #commandBytes = 0;
  #isSkipping = false;
  /** A bulk string or an inline command that began in an earlier chunk. */
  #partial: ByteString = '';
  #pieceCount = 0;
  #missingBytes = 0;

  /** The part of a length line that has been read. */
  #length = 0;
  #digits = 0;
  #isNegative = false;
  #hasCr = false;

  constructor(limits: Limits = DEFAULT_MEMORY_LIMITS) {
    this.#limits = limits;
    this.#shortcutBytes = Math.min(limits.argumentCount, limits.commandBytes);
  }

  /** An estimate of the memory that the incomplete command occupies. */
  get heldBytes(): number {
    const pieceCount = this.#arguments.length + this.#pieceCount;
    return this.#commandBytes + this.#partial.length + pieceCount * ARGUMENT_OVERHEAD_BYTES;
  }

  /** Supplies the next chunk, after `next` has returned undefined. */
  feed(chunk: ByteString): void {
    this.#chunk = chunk;
    this.#at = 0;
  }

  /** Returns the next command or error, or undefined if the chunk is used up. */
  next(): Request | RequestError | undefined {
    while (this.#at < this.#chunk.length) {
      const result = (this.#state === 'start' ? this.#readWhole() : undefined) ?? this.#step();
      if (result !== undefined) return result;
    }
    this.feed('');
    return undefined;
  }

  /** Rejects the incomplete command with `message`, and releases its memory. */
  abandon(message: string): RequestError {
    // The end of an inline command is not announced, so the stream cannot be followed further.
    return this.#state === 'inline' ? this.#end(message) : this.#skip(message);
  }

  #step(): Request | RequestError | undefined {
    switch (this.#state) {
      case 'start':
        if (this.#chunk.charCodeAt(this.#at) !== STAR) return this.#readInline();
        this.#at++;
        this.#state = 'arrayLength';
        return undefined;
      case 'inline':
        return this.#readInline();
      case 'arrayLength':
        return this.#readArrayLength();
      case 'dollar':
        return this.#readDollar();
      case 'bulkLength':
        return this.#readBulkLength();
      case 'bulk':
        this.#readBulk();
        return undefined;
      case 'cr':
      case 'lf':
        return this.#readTerminator();
      case 'failed':
        this.#at = this.#chunk.length;
        return undefined;
    }
  }

  /**
   * A shortcut for the usual case: an authenticated client's well-formed array that ends within
   * this chunk and has no empty argument. For anything else it consumes nothing and returns
   * undefined, and the slower states decide.
   */
  #readWhole(): Request | undefined {
    if (!this.isAuthenticated) return undefined;
    const chunk = this.#chunk;
    const end = Math.min(chunk.length, this.#at + this.#shortcutBytes);
    const request: Request = [];
    let at = this.#at;
    let count = 0;
    do {
      if (at >= end || chunk.charCodeAt(at++) !== (count === 0 ? STAR : DOLLAR)) return undefined;
      let length = 0;
      let digit: number;
      while (at < end && (digit = chunk.charCodeAt(at) - ZERO) >= 0 && digit <= 9) {
        length = length * 10 + digit;
        if (length === 0 || length > end) return undefined;
        at++;
      }
      if (length === 0 || !isLineEnd(chunk, at, end)) return undefined;
      at += 2;
      if (count === 0) count = length;
      else {
        if (!isLineEnd(chunk, at + length, end)) return undefined;
        request.push(chunk.slice(at, at + length));
        at += length + 2;
      }
    } while (request.length < count);
    this.#at = at;
    return request;
  }

  #readInline(): Request | RequestError | undefined {
    const newline = this.#chunk.indexOf('\n', this.#at);
    const end = newline === -1 ? this.#chunk.length : newline;
    if (this.#partial.length + end - this.#at > MAX_REDIS_INLINE_BYTES) {
      return this.#fail('too big inline request');
    }
    this.#addPiece(this.#chunk.slice(this.#at, end));
    this.#at = newline === -1 ? end : end + 1;
    this.#state = newline === -1 ? 'inline' : 'start';
    if (newline === -1) return undefined;
    const words = splitInline(this.#partial);
    this.#release();
    if (words === undefined) return this.#fail('unbalanced quotes in request');
    return words.length === 0 ? undefined : words;
  }

  #readArrayLength(): RequestError | undefined {
    const length = this.#readLength(MAX_ARRAY_LENGTH);
    if (length === 'incomplete') return undefined;
    if (length === 'invalid') return this.#fail('invalid multibulk length');
    if (length > MAX_UNAUTHENTICATED_ARRAY_LENGTH && !this.isAuthenticated) {
      return this.#fail('unauthenticated multibulk length');
    }
    this.#state = length <= 0 ? 'start' : 'dollar';
    this.#missingArguments = length;
    return undefined;
  }

  #readDollar(): RequestError | undefined {
    const byte = this.#chunk.charCodeAt(this.#at++);
    if (byte !== DOLLAR) return this.#fail(`expected '$', got '${String.fromCharCode(byte)}'`);
    this.#state = 'bulkLength';
    return this.#readBulkLength();
  }

  #readBulkLength(): RequestError | undefined {
    const length = this.#readLength(MAX_BULK_LENGTH);
    if (length === 'incomplete') return undefined;
    if (length === 'invalid' || length < 0) return this.#fail('invalid bulk length');
    if (length > MAX_UNAUTHENTICATED_BULK_LENGTH && !this.isAuthenticated) {
      return this.#fail('unauthenticated bulk length');
    }
    this.#state = 'bulk';
    this.#missingBytes = length;
    if (this.#commandBytes + length <= this.#limits.commandBytes || this.#isSkipping)
      return undefined;
    return this.#skipTooLarge('bytes');
  }

  /** Reads a decimal number without leading zeros, and the CRLF after it. */
  #readLength(max: number): number | 'incomplete' | 'invalid' {
    const chunk = this.#chunk;
    while (this.#at < chunk.length) {
      const byte = chunk.charCodeAt(this.#at++);
      if (this.#hasCr) return byte === LF ? this.#takeLength() : 'invalid';
      const digit = byte - ZERO;
      if (digit >= 0 && digit <= 9) {
        if (this.#length === 0 && (this.#digits > 0 || (this.#isNegative && digit === 0))) {
          return 'invalid';
        }
        this.#length = this.#length * 10 + digit;
        this.#digits++;
        if (this.#length > max) return 'invalid';
      } else if (byte === CR && this.#digits > 0) this.#hasCr = true;
      else if (byte === MINUS && this.#digits === 0 && !this.#isNegative) this.#isNegative = true;
      else return 'invalid';
    }
    return 'incomplete';
  }

  #takeLength(): number {
    const length = this.#isNegative ? -this.#length : this.#length;
    this.#length = 0;
    this.#digits = 0;
    this.#isNegative = false;
    this.#hasCr = false;
    return length;
  }

  #readBulk(): void {
    const missing = this.#missingBytes;
    const count = Math.min(missing, this.#chunk.length - this.#at);
    if (!this.#isSkipping) {
      const bytes = this.#chunk.slice(this.#at, this.#at + count);
      if (count < missing) this.#addPiece(bytes);
      else this.#addArgument(this.#partial + bytes);
    }
    this.#at += count;
    this.#missingBytes -= count;
    if (count === missing) this.#state = 'cr';
  }

  #addArgument(bytes: ByteString): void {
    this.#arguments.push(bytes);
    this.#commandBytes += bytes.length;
    this.#partial = '';
  }

  /**
   * Checks the CRLF after a bulk string. Redis skips these two bytes unread, which lets a client's
   * wrong length store a truncated value.
   */
  #readTerminator(): Request | RequestError | undefined {
    if (this.#state === 'cr') {
      if (this.#chunk.charCodeAt(this.#at++) !== CR) return this.#fail('invalid CRLF in request');
      this.#state = 'lf';
      if (this.#at === this.#chunk.length) return undefined;
    }
    if (this.#chunk.charCodeAt(this.#at++) !== LF) return this.#fail('invalid CRLF in request');
    if (--this.#missingArguments > 0) {
      this.#state = 'dollar';
      // The number of arguments is checked after the first one, so that the error names its command.
      if (this.#missingArguments < this.#limits.argumentCount || this.#isSkipping) return undefined;
      return this.#skipTooLarge('arguments');
    }
    const request = this.#isSkipping ? undefined : this.#arguments;
    this.#state = 'start';
    this.#isSkipping = false;
    this.#release();
    return request;
  }

  /** V8 links the pieces, and copies them once when the whole string is first read. */
  #addPiece(bytes: ByteString): void {
    this.#partial += bytes;
    this.#pieceCount++;
  }

  #skipTooLarge(exceeded: 'arguments' | 'bytes'): RequestError {
    return this.#skip(`ERR ${describeTooLarge(this.#limits, exceeded, 'a command')}`);
  }

  #skip(message: string): RequestError {
    const [first] = this.#arguments;
    const name = first !== undefined && first.length <= MAX_NAME_BYTES ? first : undefined;
    this.#release();
    this.#isSkipping = true;
    return { kind: 'skipped', message, name };
  }

  #fail(reason: string): RequestError {
    return this.#end(`ERR Protocol error: ${reason}`);
  }

  #end(message: string): RequestError {
    this.#release();
    this.#state = 'failed';
    return { kind: 'protocol', message };
  }

  #release(): void {
    this.#arguments = [];
    this.#commandBytes = 0;
    this.#partial = '';
    this.#pieceCount = 0;
  }
}

function isLineEnd(chunk: ByteString, at: number, end: number): boolean {
  return at + 1 < end && chunk.charCodeAt(at) === CR && chunk.charCodeAt(at + 1) === LF;
}

/**
 * A web page can make a browser post to the port, and the lines of the body would run as inline
 * commands. Like Redis, the gateway recognises such a request by the lines that precede the body.
 */
export function isHttp([name = '']: Request): boolean {
  return (name.length === 4 || name.length === 5) && /^(?:post|host:)$/i.test(name);
}
