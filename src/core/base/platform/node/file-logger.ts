/**
 * A `Logger` that appends one JSON object per line to a file (S9).
 *
 * Writing the file blocks the event loop only in `flushNow`. Otherwise lines are buffered and
 * written asynchronously, one write at a time. Lines that overflow the buffer are dropped and
 * counted, and a full file is renamed to `<path>.1`. Before each write, the logger reopens the path
 * if the file was moved or removed. A failure to write never stops the node.
 */

import * as fs from 'node:fs';
import { dirname } from 'node:path';

import { MAX_NODE_LOG_BYTES } from '../../limits.ts';
import type { Logger } from '../ports/index.ts';

const MAX_WAITING_BYTES = 1024 * 1024;
/** How long `flushNow` waits for a write that the thread pool has not done yet. */
const MAX_FLUSH_WAIT_MS = 500;

type Level = 'info' | 'warn' | 'error';
type Fields = Readonly<Record<string, unknown>>;

/**
 * Node.js cannot point its standard error at another file, and V8 writes the cause of a crash there.
 * A spawned process therefore gets this file for it, which no rotation of the log moves or deletes.
 */
export function crashFileOf(logPath: string): string {
  return `${logPath}.stderr`;
}

/**
 * Opens the standard error for a new process, and moves what the previous one has printed into the open
 * `log`. Returns `log` itself if that is a device, or if no file can be created beside it.
 */
export function openCrashFile(logPath: string, log: number): number {
  if (/^\/(?:dev|proc)\//.test(logPath) || !fs.fstatSync(log).isFile()) return log;
  let file: number | undefined;
  try {
    file = fs.openSync(crashFileOf(logPath), 'a+', 0o600);
    const tail = Buffer.alloc(Math.min(fs.fstatSync(file).size, MAX_WAITING_BYTES));
    fs.readSync(file, tail, 0, tail.length, fs.fstatSync(file).size - tail.length);
    fs.ftruncateSync(file);
    if (tail.length > 0) fs.appendFileSync(log, `${tail.toString().trimEnd()}\n`);
  } catch {
    // A full disk must not keep the process from starting.
  }
  return file ?? log;
}

export interface FileLoggerOptions {
  readonly path: string;
  /** Fields that are added to every line. */
  readonly base?: Fields;
  readonly maxBytes?: number;
  /** A stream that also gets every line, except while too much is waiting to be written to it. */
  readonly copyTo?: Pick<NodeJS.WriteStream, 'write' | 'writableLength'> | undefined;
}

export class FileLogger implements Logger {
  readonly #path: string;
  readonly #base: Fields;
  readonly #maxBytes: number;
  readonly #copyTo: FileLoggerOptions['copyTo'];
  #descriptor: number;
  #fileBytes = 0;
  #waiting: string[] = [];
  #waitingBytes = 0;
  #droppedCount = 0;
  #isWriting = false;
  /** The lines that are with the thread pool, and the size that they will give the file. */
  #pending: { readonly text: string; readonly fileBytes: number } | undefined;

  /** Opens the file for appending, and creates its directory if needed. Throws on failure. */
  constructor(options: FileLoggerOptions) {
    this.#path = options.path;
    this.#base = options.base ?? {};
    this.#maxBytes = options.maxBytes ?? MAX_NODE_LOG_BYTES;
    this.#copyTo = options.copyTo;
    fs.mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 });
    this.#descriptor = fs.openSync(this.#path, 'a', 0o600);
  }

  info(event: string, fields?: Fields): void {
    this.#log('info', event, fields);
  }

  warn(event: string, fields?: Fields): void {
    this.#log('warn', event, fields);
  }

  error(event: string, fields?: Fields): void {
    this.#log('error', event, fields);
  }

  /** Writes the buffered lines synchronously. Call it just before the process exits. */
  flushNow(): void {
    const text = this.#awaitPending() + this.#takeWaiting();
    if (text.length === 0) return;
    const ways = [
      () => fs.appendFileSync(this.#path, text, { mode: 0o600 }),
      // Fall back to the open descriptor, as the process may be exiting for lack of descriptors.
      () => fs.writeSync(this.#descriptor, text),
    ];
    for (const write of ways) {
      try {
        write();
        return;
      } catch {
        // A log that cannot be written must never stop a node (S9).
      }
    }
  }

  /**
   * Blocks until the pending write shows in the file's size, because its callback cannot run before
   * the exit. Returns its lines if it does not, as a repeated line is better than a lost one.
   */
  #awaitPending(): string {
    const pending = this.#pending;
    this.#pending = undefined;
    if (pending === undefined) return '';
    const neverNotified = new Int32Array(new SharedArrayBuffer(4));
    try {
      for (let waitedMs = 0; waitedMs < MAX_FLUSH_WAIT_MS; waitedMs++) {
        const status = fs.fstatSync(this.#descriptor);
        if (!status.isFile() || status.size >= pending.fileBytes) return '';
        Atomics.wait(neverNotified, 0, 0, 1);
      }
    } catch {
      // A log that cannot be examined must never stop a node (S9).
    }
    return pending.text;
  }

  #log(level: Level, event: string, fields: Fields | undefined): void {
    const line = `${formatLine(level, event, this.#base, fields)}\n`;
    if (this.#copyTo && this.#copyTo.writableLength < MAX_WAITING_BYTES) this.#copyTo.write(line);
    if (this.#waitingBytes + line.length > MAX_WAITING_BYTES) {
      this.#droppedCount += 1;
      return;
    }
    this.#waiting.push(line);
    this.#waitingBytes += line.length;
    if (!this.#isWriting) this.#writeNext();
  }

  #writeNext(): void {
    this.#isWriting = true;
    this.#openWhereMoved(() => {
      const text = this.#takeWaiting();
      const bytes = Buffer.from(text, 'utf8');
      this.#pending = { text, fileBytes: this.#fileBytes + bytes.length };
      fs.write(this.#descriptor, bytes, 0, bytes.length, null, (error) => {
        this.#pending = undefined;
        this.#fileBytes += error === null ? bytes.length : 0;
        this.#rotateIfFull(() => {
          this.#isWriting = false;
          if (this.#waiting.length > 0) this.#writeNext();
        });
      });
    });
  }

  /**
   * Reopens the path if it no longer refers to the open file. Inodes are compared as bigints,
   * because on some file systems they are too large for a number (S11).
   */
  #openWhereMoved(done: () => void): void {
    fs.stat(this.#path, { bigint: true }, (pathError, found) => {
      fs.fstat(this.#descriptor, { bigint: true }, (fileError, own) => {
        const areKnown = pathError === null && fileError === null;
        const isMoved = !areKnown || found.ino !== own.ino || found.dev !== own.dev;
        this.#fileBytes = fileError === null ? Number(own.size) : 0;
        if (isMoved) this.#openAnew(done);
        else done();
      });
    });
  }

  /** Opens the path again. If that fails, the old file stays in use. */
  #openAnew(done: () => void): void {
    // Recreate only the file's own directory. A recursive mkdir would also bring back the directory
    // of a cluster that was deleted.
    fs.mkdir(dirname(this.#path), { mode: 0o700 }, () => {
      fs.open(this.#path, 'a', 0o600, (error, descriptor) => {
        if (error === null) {
          fs.close(this.#descriptor, () => undefined);
          this.#descriptor = descriptor;
          this.#fileBytes = 0;
        }
        done();
      });
    });
  }

  #takeWaiting(): string {
    if (this.#droppedCount > 0) {
      const fields = { lineCount: this.#droppedCount };
      this.#waiting.push(`${formatLine('warn', 'log-lines-dropped', this.#base, fields)}\n`);
      this.#droppedCount = 0;
    }
    const text = this.#waiting.join('');
    this.#waiting = [];
    this.#waitingBytes = 0;
    return text;
  }

  #rotateIfFull(done: () => void): void {
    if (this.#fileBytes < this.#maxBytes) {
      done();
      return;
    }
    fs.rename(this.#path, `${this.#path}.1`, () => this.#openAnew(done));
  }
}

function formatLine(level: Level, event: string, base: Fields, fields: Fields | undefined): string {
  const head = { time: new Date().toISOString(), level, event };
  return JSON.stringify({ ...head, ...base, ...fields }, (_key, value: unknown) => plain(value));
}

function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (value instanceof Error)
    return { name: value.name, message: value.message, stack: value.stack };
  return value;
}

/** A logger that writes the same lines to a stream, for a process that has no log file yet. */
export function streamLogger(stream: { write(line: string): unknown }): Logger {
  const logAt = (level: Level) => (event: string, fields?: Fields) => {
    stream.write(`${formatLine(level, event, {}, fields)}\n`);
  };
  return { info: logAt('info'), warn: logAt('warn'), error: logAt('error') };
}

/**
 * A logger for rare events whose owner is never closed and may never yield. It writes each line
 * before it returns and keeps no file open, so nothing is leaked or lost at an exit. It rotates like
 * `FileLogger`, and throws if the file cannot be written.
 */
export function appendingLogger(path: string): Logger {
  fs.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  return streamLogger({
    write: (line) => {
      // A link, such as /dev/stdout, is never renamed.
      const sizeBytes = fs.lstatSync(path, { throwIfNoEntry: false })?.size ?? 0;
      if (sizeBytes >= MAX_NODE_LOG_BYTES) fs.renameSync(path, `${path}.1`);
      fs.appendFileSync(path, line, { mode: 0o600 });
    },
  });
}

/** A logger that discards everything. */
export const silentLogger: Logger = {
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};
