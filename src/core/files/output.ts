/**
 * Writes a stream of bytes to a new file, a pipe, a device or standard output (`-`).
 *
 * A file gets its name only when it is complete and synced, and replaces another file only if asked. The
 * partial file of a killed process is removed when the same host next writes a file into that
 * directory.
 */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { Socket } from 'node:net';
import { hostname } from 'node:os';
import { dirname, join, resolve as absolute } from 'node:path';
import { pipeline, Readable, type Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { createGzip } from 'node:zlib';

import { codeOf, isError, OmnikvError } from '../base/errors.ts';
import { isOutOfSpace, systemError } from '../base/system-error.ts';
import { syncDirectoryIfPossible, writeSyncedFile } from './synced-file.ts';

export interface WriteOutputOptions {
  /** Binary data is not written to a terminal. */
  readonly isBinary: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Receives a sentence about each partial file of an earlier run. */
  readonly note?: ((text: string) => void) | undefined;
  /** Replaces the regular file at the path in one step, once the new one is complete. */
  readonly overwrites?: boolean | undefined;
  /** Transforms the bytes after any compression. */
  readonly encrypt?: (chunks: Chunks) => Chunks;
}

type Chunks = AsyncIterable<Uint8Array>;

const STANDARD_OUTPUT: ReadonlySet<string> = new Set(['-', '/dev/stdout', '/dev/fd/1']);
const PARTIAL_FILE = /\.omnikv-([0-9a-f]{8})-(\d+)\.tmp$/;
const READER_POLL_MS = 20;

/** The partial files that this process is writing. */
const ownPartialFiles = new Set<string>();

export function isStandardOutput(path: string): boolean {
  return STANDARD_OUTPUT.has(path);
}

/**
 * Call this before a secret or data is printed. The shell creates the file of a redirection with its
 * umask, which usually lets every user read it. A file with content keeps the mode that it was given, and so
 * does an older one that only its group shares, which the shell has just emptied.
 */
export function makePrivateIfNew(descriptor = 1): void {
  try {
    const status = fs.fstatSync(descriptor);
    const isOlder = status.birthtimeMs > 0 && status.ctimeMs > status.birthtimeMs;
    const isPrepared = isOlder && (status.mode & 0o007) === 0;
    if (status.isFile() && status.size === 0 && !isPrepared) fs.fchmodSync(descriptor, 0o600);
  } catch {
    // The file is another user's, or its file system has no modes.
  }
}

/**
 * A name that ends in .gz is compressed. The destination is opened before the first chunk is
 * requested. Rejects unless every byte was written: usually with OMNIKV_IO, also if the reader of a
 * pipe exits, and with OMNIKV_USAGE if binary data would go to a terminal.
 */
export async function writeOutput(
  path: string,
  chunks: Chunks,
  options: WriteOutputOptions,
): Promise<void> {
  const plain = compressedFor(path, chunks);
  const bytes = options.encrypt?.(plain) ?? plain;
  try {
    if (isStandardOutput(path)) {
      rejectTerminal(1, options);
      makePrivateIfNew();
      await writeStream(process.stdout, bytes, options.signal);
      return;
    }
    const status = fs.statSync(path, { throwIfNoEntry: false });
    const isStream = status?.isFIFO() === true || status?.isCharacterDevice() === true;
    if (isStream || /^\/(?:dev|proc\/self)\/fd\//.test(path))
      await writeDevice(path, bytes, options);
    else await writeNewFile(path, bytes, options);
  } catch (cause) {
    throw writeError(isStandardOutput(path) ? 'standard output' : path, cause);
  }
}

/** Like `writeOutput`, but always creates a regular file, and never compresses. */
export async function writeRegularFile(
  path: string,
  chunks: Chunks,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await writeNewFile(path, chunks, { isBinary: true, signal });
  } catch (cause) {
    throw writeError(path, cause);
  }
}

/** Throws unless `writeOutput` can create a regular file at this path. */
export async function checkNewPath(path: string): Promise<void> {
  if (isStandardOutput(path)) {
    throw new OmnikvError('OMNIKV_USAGE', 'standard output cannot be read back: name a file');
  }
  const probe = `${path}.probe-${process.pid}`;
  try {
    rejectExisting(path);
    await writeNewFile(probe, Readable.from([Buffer.alloc(1)]), { isBinary: true });
    fs.rmSync(probe);
  } catch (cause) {
    throw writeError(path, cause);
  }
}

export async function* compressedFor(name: string, chunks: Chunks): Chunks {
  if (!/\.gz(?:\.age)?$/.test(name)) yield* chunks;
  else yield* pipeline(chunks, createGzip(), () => undefined) as Chunks;
}

function writeError(name: string, cause: unknown): unknown {
  if (cause instanceof OmnikvError || !isError(cause) || !('syscall' in cause)) return cause;
  const failure = (why: string, next: string): OmnikvError =>
    new OmnikvError('OMNIKV_IO', `writing ${name}: ${why}`, { suggestions: [next], cause });
  if (codeOf(cause) === 'EPIPE') {
    const why = 'the reader closed the pipe before the end, so its copy is incomplete';
    return failure(why, 'Check the command that reads the pipe.');
  }
  if (isOutOfSpace(cause)) return failure(cause.message, 'Free some space, or use another disk.');
  return systemError(cause, `writing ${name}`);
}

function rejectTerminal(descriptor: number, { isBinary }: WriteOutputOptions): void {
  if (!isBinary || !isatty(descriptor)) return;
  throw new OmnikvError('OMNIKV_USAGE', 'binary data is not written to a terminal', {
    suggestions: ['Name a file, or redirect the output to a file or a pipe.'],
  });
}

async function writeStream(stream: Writable, chunks: Chunks, signal?: AbortSignal): Promise<void> {
  for await (const chunk of chunks) {
    signal?.throwIfAborted();
    await new Promise<void>((resolve, reject) => {
      const onAbort = (): void => reject(signal?.reason as Error);
      signal?.addEventListener('abort', onAbort, { once: true });
      stream.write(chunk, (error) => {
        signal?.removeEventListener('abort', onAbort);
        if (error) reject(error);
        else resolve();
      });
    });
  }
}

async function writeDevice(path: string, chunks: Chunks, options: WriteOutputOptions) {
  const isPipe = fs.statSync(path).isFIFO();
  const fd = isPipe ? await openPipe(path, options.signal) : fs.openSync(path, 'a');
  const stream = isPipe ? new Socket({ fd, readable: false }) : fs.createWriteStream('', { fd });
  // Each write reports its own error.
  stream.on('error', () => undefined);
  try {
    rejectTerminal(fd, options);
    makePrivateIfNew(fd);
    await writeStream(stream, chunks, options.signal);
  } finally {
    stream.destroy();
  }
}

/**
 * Waits for a reader without blocking a thread, as a blocked one would prevent an exit on Ctrl-C.
 */
async function openPipe(path: string, signal: AbortSignal | undefined): Promise<number> {
  for (;;) {
    try {
      return fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_NONBLOCK);
    } catch (error) {
      if (codeOf(error) !== 'ENXIO') throw error;
    }
    await sleep(READER_POLL_MS, undefined, { signal });
  }
}

async function writeNewFile(path: string, chunks: Chunks, options: WriteOutputOptions) {
  if (options.overwrites !== true) rejectExisting(path);
  const host = createHash('sha256').update(hostname()).digest('hex').slice(0, 8);
  removePartialFiles(dirname(path), host, options);
  const partial = `${path}.omnikv-${host}-${process.pid}.tmp`;
  if (ownPartialFiles.has(absolute(partial))) throw taken(path, 'is being written');
  ownPartialFiles.add(absolute(partial));
  try {
    await writeAndPublish(partial, path, chunks, options);
  } finally {
    ownPartialFiles.delete(absolute(partial));
  }
}

async function writeAndPublish(
  partial: string,
  path: string,
  chunks: Chunks,
  options: WriteOutputOptions,
) {
  try {
    await writeSyncedFile(partial, chunks, options.signal);
    if (options.overwrites === true) overwrite(partial, path);
    else publish(partial, path);
    await syncDirectoryIfPossible(dirname(path));
  } finally {
    fs.rmSync(partial, { force: true });
  }
}

/** The file keeps its owner and mode, so that a job that copies it elsewhere can still read it. */
function overwrite(partial: string, path: string): void {
  const previous = fs.lstatSync(path, { throwIfNoEntry: false });
  if (previous?.isFile() === false) rejectExisting(path);
  try {
    if (previous !== undefined) {
      fs.chownSync(partial, process.geteuid?.() === 0 ? previous.uid : -1, previous.gid);
      fs.chmodSync(partial, previous.mode & 0o777);
    }
  } catch {
    // The file stays private if this user cannot give it the group, or its file system has no owners.
  }
  fs.renameSync(partial, path);
}

/** Gives the file its final name. Unlike a rename, a hard link fails if the name is taken. */
function publish(partial: string, path: string): void {
  try {
    fs.linkSync(partial, path);
  } catch {
    // The name is taken, or the file system has no hard links, like FAT and many shared folders.
    renameExclusively(partial, path);
    return;
  }
  fs.rmSync(partial, { force: true });
}

/** Creating the name first is atomic. After a mere check, another writer could still take it. */
function renameExclusively(partial: string, path: string): void {
  try {
    fs.closeSync(fs.openSync(path, 'wx', 0o600));
  } catch (error) {
    throw codeOf(error) === 'EEXIST' ? taken(path, 'already exists') : error;
  }
  try {
    fs.renameSync(partial, path);
  } catch (error) {
    fs.rmSync(path, { force: true });
    throw error;
  }
}

function rejectExisting(path: string): void {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined)
    throw taken(path, found.isDirectory() ? 'is a directory' : 'already exists');
}

function taken(path: string, what: string): OmnikvError {
  return new OmnikvError('OMNIKV_IO', `${path} ${what}`, {
    suggestions: [
      'Choose another name. To replace an earlier backup or export, give that command --overwrite.',
    ],
  });
}

/** A process id says nothing about a writer on another host, so its file is only reported. */
function removePartialFiles(directory: string, host: string, { note }: WriteOutputOptions): void {
  try {
    for (const name of fs.readdirSync(directory)) {
      const [, writerHost, pid] = PARTIAL_FILE.exec(name) ?? [];
      const path = join(directory, name);
      if (writerHost === undefined || ownPartialFiles.has(absolute(path))) continue;
      if (writerHost !== host) note?.(`${path} is an unfinished file from another host`);
      else if (!isOtherProcess(Number(pid))) {
        fs.unlinkSync(path);
        note?.(`removed ${path}, which an interrupted command left behind`);
      }
    }
  } catch {
    // A directory may be writable without being readable; the write reports real problems.
  }
}

function isOtherProcess(pid: number): boolean {
  try {
    return pid !== process.pid && process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
}
