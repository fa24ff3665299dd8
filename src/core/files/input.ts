/**
 * Reads a file, a pipe or standard input (`-`) once, from front to back.
 */

import {
  constants,
  createReadStream,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  statSync,
} from 'node:fs';
import { Socket } from 'node:net';
import { join, resolve } from 'node:path';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';

import { advice, omnikv, startNodes, type Advice } from '../base/advice/index.ts';
import { codeOf, OmnikvError, reasonOf, type ErrorId } from '../base/errors.ts';
import { shellQuote } from '../base/text.ts';
import { homeOf } from '../cluster/directory/cluster-home.ts';

const STANDARD_INPUT: ReadonlySet<string> = new Set(['-', '/dev/stdin', '/dev/fd/0']);
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

const READ_FAILURES: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EISDIR: 'it is a directory',
  ENOTDIR: 'a part of the path is not a directory',
};

export const APPEND_ONLY_ADVICE = [
  'Only Redis can replay an append-only log: start redis-server --appendonly yes on a copy of it.',
  'Then import that server by its redis:// URL, or the file that redis-cli --rdb dump.rdb writes.',
] as const;

export function redisCommandsAdvice(input: Pick<Input, 'path' | 'sizeBytes'>): readonly Advice[] {
  const file = input.sizeBytes === undefined ? 'FILE' : shellQuote(resolve(input.path));
  const feed = /\.gz$/i.test(input.path) ? `gzip -dc ${file} | ` : '';
  const line = `${feed}redis-cli -s run/redis.sock --pipe${feed === '' ? ` < ${file}` : ''}`;
  return [
    `to run a file of Redis commands, type this in the cluster directory: ${line}`,
    advice`if the cluster has no gateway yet: ${omnikv`init --redis`}, then ${startNodes()}`,
  ];
}

export function nameOfInput(path: string): string {
  return path === '-' ? 'standard input' : JSON.stringify(path);
}

/** The bytes exactly as they are stored. Throws system errors; see `readError`. */
export function openRawInput(path: string): Readable {
  if (STANDARD_INPUT.has(path)) {
    // Node presents a redirected directory as an empty stream.
    return fstatSync(0).isDirectory() ? createReadStream('', { fd: 0 }) : process.stdin;
  }
  if (!statSync(path).isFIFO()) return createReadStream(path);
  // A blocking read of a pipe would hold a worker thread, and the process could not exit on Ctrl-C.
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return new Socket({ fd, readable: true, writable: false });
}

/** Explains the common failures to read `path`, and returns any other error unchanged. */
export function readError(
  path: string,
  cause: unknown,
  next: Advice,
  id: ErrorId = 'OMNIKV_USAGE',
): unknown {
  const code = codeOf(cause);
  if (code.startsWith('Z_')) {
    const message = `${nameOfInput(path)} is a damaged or incomplete gzip file: ${reasonOf(cause)}`;
    const suggestions = ['Use another copy of the file; gzip -t FILE tests one.'];
    return new OmnikvError('OMNIKV_CORRUPT_DATA', message, { suggestions, cause });
  }
  const reason = READ_FAILURES[code];
  if (reason === undefined) return cause;
  return new OmnikvError(id, `cannot read ${nameOfInput(path)}: ${reason}`, {
    suggestions: (code === 'EISDIR' ? adviceForDirectory(path) : undefined) ?? [next],
    cause,
  });
}

/** Returns the data directory, if the path is that of a cluster, of its data, or of one node's data. */
export function nodeDataIn(path: string): string | undefined {
  const has = (name: string): boolean => existsSync(join(path, name));
  const isData = ['', ...Array.from('123456789')].some((n) =>
    has(n === '' ? 'IDENTITY' : `node${n}/IDENTITY`),
  );
  // The directory that a rescue sets aside has `config/` directly beside the node's data.
  if (isData) return path;
  const home = homeOf(path);
  return existsSync(join(home, 'config/cluster.toml')) ? join(home, 'data') : undefined;
}

/** Undefined unless the directory belongs to a cluster or to a Redis. */
export function adviceForDirectory(path: string): readonly Advice[] | undefined {
  const data = nodeDataIn(path);
  if (data === undefined) return adviceForRedisDirectory(path);
  const restoring = advice`to create a cluster from the data of stopped nodes: ${omnikv`restore --from ${data}`}`;
  const exporting = advice`to print the keys of this cluster: ${omnikv`export --dir ${path}`}`;
  return data === path ? [restoring] : [exporting, restoring];
}

/** An append-only log is newer than a dump in the same directory. */
function adviceForRedisDirectory(path: string): readonly Advice[] | undefined {
  let names: readonly string[];
  try {
    names = readdirSync(path);
  } catch {
    return undefined;
  }
  if (names.some((name) => /^appendonlydir$|\.aof(?:\.manifest)?$/.test(name))) {
    return APPEND_ONLY_ADVICE;
  }
  const dump = names.find((name) => name.endsWith('.rdb'));
  if (dump === undefined) return undefined;
  return [advice`to store the keys of this Redis: ${omnikv`import ${join(path, dump)}`}`];
}

type Chunks = AsyncIterable<Uint8Array>;

interface InputOptions {
  /** The bytes of an input that is not in the file system. */
  readonly stream?: Readable;
  /** Runs before decompression, and calls `onPlain` if it leaves the bytes as they are. */
  readonly decrypt?: (chunks: Chunks, onPlain: () => void) => Chunks;
}

/** Reads no more chunks than the answer needs. `all` yields `head` and then the remaining ones. */
export async function startsWith(chunks: Chunks, magic: Buffer) {
  const rest = chunks[Symbol.asyncIterator]();
  let head: Buffer = Buffer.alloc(0);
  while (head.length < magic.length && magic.subarray(0, head.length).equals(head)) {
    const next = await rest.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Buffer, void> {
    if (head.length > 0) yield head;
    for await (const { buffer, byteOffset, length } of { [Symbol.asyncIterator]: () => rest })
      yield Buffer.from(buffer, byteOffset, length);
  }
  return { isMatch: head.subarray(0, magic.length).equals(magic), head, all: all() };
}

/** An input that is decompressed if it is gzip, and whose beginning can be inspected first. */
export class Input implements AsyncIterable<Buffer> {
  readonly path: string;
  /** The size on disk; undefined for standard input and for anything but a regular file. */
  readonly sizeBytes: number | undefined;
  /** False for a pipe or a terminal, whose writer may wait for an answer before it continues. */
  readonly isStored: boolean;
  readonly #explain: (cause: unknown) => unknown;
  readonly #raw: Readable;
  readonly #chunks: AsyncIterator<Buffer>;
  #head: Buffer = Buffer.alloc(0);
  #isSeekable = false;
  #readBytes = 0;

  /**
   * `hint` and `id` are the suggestion and the code of the error for a path that cannot be read.
   * The caller closes the input.
   */
  constructor(path: string, hint: Advice, id?: ErrorId, { stream, decrypt }: InputOptions = {}) {
    this.path = path;
    this.#explain = (cause) => readError(path, cause, hint, id);
    try {
      this.#raw = stream ?? openRawInput(path);
      const status = stream !== undefined || STANDARD_INPUT.has(path) ? undefined : statSync(path);
      this.sizeBytes = status?.isFile() === true ? status.size : undefined;
      this.isStored = stream !== undefined || (status ?? fstatSync(0)).isFile();
    } catch (cause) {
      throw this.#explain(cause);
    }
    // The error is thrown to the reader, which may begin only after the stream has failed.
    this.#raw.on('error', () => undefined);
    this.#chunks = this.#decoded(decrypt);
  }

  /** Whether a regular file holds exactly these bytes. Known after the first `peek`. */
  get isSeekable(): boolean {
    return this.#isSeekable;
  }

  /** Counted before decompression, like `sizeBytes`. */
  get readBytes(): number {
    return this.#readBytes;
  }

  /** Reads until `isEnough` or the end of the input. Iteration still begins at the first byte. */
  async peek(isEnough: (head: Buffer) => boolean): Promise<Buffer> {
    while (!isEnough(this.#head)) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      this.#head = Buffer.concat([this.#head, next.value]);
    }
    return this.#head;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void> {
    const head = this.#head;
    this.#head = Buffer.alloc(0);
    if (head.length > 0) yield head;
    yield* { [Symbol.asyncIterator]: () => this.#chunks };
  }

  /** A read that is waiting fails with ERR_STREAM_PREMATURE_CLOSE or ABORT_ERR. */
  close(): void {
    this.#raw.destroy();
  }

  async *#decoded(decrypt: InputOptions['decrypt']): AsyncGenerator<Buffer, void> {
    try {
      let isPlain = decrypt === undefined;
      const stored = this.#counted();
      const plain = decrypt?.(stored, () => (isPlain = true)) ?? stored;
      const { isMatch: isCompressed, all } = await startsWith(plain, GZIP_MAGIC);
      this.#isSeekable = this.sizeBytes !== undefined && isPlain && !isCompressed;
      if (!isCompressed) yield* all;
      else yield* pipeline(all, createGunzip(), () => undefined) as AsyncIterable<Buffer>;
    } catch (cause) {
      throw this.#explain(cause);
    }
  }

  async *#counted(): AsyncGenerator<Buffer, void> {
    for await (const chunk of this.#raw as AsyncIterable<Buffer>) {
      this.#readBytes += chunk.length;
      yield chunk;
    }
  }
}
