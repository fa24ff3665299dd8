/**
 * Exits the process after flushing its output, with a status that stays correct if the output could
 * not be written (U10). A command decides its status before its output is delivered. The table
 * shows what happens if the delivery then fails (74 is an I/O error, 75 an unknown outcome):
 *
 * | the output                    | a read-only command      | a command that changes something |
 * |-------------------------------|--------------------------|----------------------------------|
 * | has no reader (`\| head -1`)  | exits at once, status 0  | finishes, with its own status    |
 * | cannot be written (disk full) | exits at once, status 74 | finishes; status 0 becomes 75    |
 *
 * A failure to write to standard error does not change the status.
 */

import { closeSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { EXIT, OmnikvError } from '../../core/base/errors.ts';
import { writeFullySync } from '../../core/base/platform/node/write-fully.ts';
import { Output } from './output.ts';

export type Effect = 'reads' | 'changes';

let effect: Effect = 'reads';
let loss: Error | undefined;

/**
 * A command that must clean up adds a listener here, which is called instead of exiting if the
 * output fails. It must not listen for SIGPIPE: Node ignores that signal only until a listener has
 * been added and removed, after which a write to any closed socket kills the process.
 */
export const outputFailureListeners = new Set<() => void>();

/**
 * Installs the error handlers of the output streams. Call it before anything is written. Until a
 * command begins, the process counts as read-only, as help and --version are.
 */
export function watchStreams(): void {
  effect = 'reads';
  loss = undefined;
  closeLostTerminalAtExit();
  listenAlone();
  process.stderr.on('error', () => undefined);
  if (!(process.stdout instanceof Socket)) writeWholeChunks(process.stdout);
}

/**
 * Node restores the terminal's settings when it exits, and aborts if the terminal has been closed
 * meanwhile. It skips the descriptors that are no longer open.
 */
function closeLostTerminalAtExit(): void {
  for (const descriptor of [0, 1, 2].filter(isatty)) {
    process.once('exit', () => {
      if (!isatty(descriptor)) closeSync(descriptor);
    });
  }
}

export function commandBegins(itsEffect: Effect): void {
  effect = itsEffect;
  listenAlone();
}

/** Replaces oclif's error listener, which throws every error except EPIPE. */
function listenAlone(): void {
  process.stdout.removeAllListeners('error');
  process.stdout.on('error', answerFailed);
}

/** Returns the error that kept the output from being written. A closed pipe does not count. */
export function answerLoss(): Error | undefined {
  return loss;
}

/**
 * The kernel ignores signals without a handler for process 1, which a command in a container
 * usually is. `docker stop` would then time out and kill the command, so this emulates the signals'
 * default action.
 */
export function endOnSignalsAsProcessOne(): void {
  if (process.pid !== 1) return;
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}

/**
 * Turns the coming exit into a death by SIGINT, if its status is 130. A shell reports 130 for both,
 * but ends its own script or loop only after the signal. Process 1 ignores the signal, and exits.
 */
export function dieOfInterrupt(): void {
  process.once('exit', (status) => {
    if (status === EXIT.interrupted)
      process.removeAllListeners('SIGINT').kill(process.pid, 'SIGINT');
  });
}

/**
 * Flushes the output, then exits. Node writes to pipes asynchronously, so exiting at once would
 * truncate large output.
 */
export async function endProcess(): Promise<never> {
  await Promise.all([process.stdout, process.stderr].map(flushed));
  return exit();
}

async function flushed(stream: NodeJS.WriteStream): Promise<void> {
  await new Promise<void>((resolve) => {
    stream.write('', () => resolve());
  });
}

/**
 * Retries short writes. Node treats a partial write to a file as complete, which would silently
 * truncate the output.
 */
function writeWholeChunks(stream: Writable & { readonly fd: number }): void {
  stream._write = (chunk: Buffer, _encoding, done) => {
    try {
      writeFullySync((bytes, from) => writeSync(stream.fd, bytes, from), chunk, 0);
    } catch (error) {
      done(error as Error);
      return;
    }
    done();
  };
}

function answerFailed(error: NodeJS.ErrnoException): void {
  // Writing to a closed terminal fails with EIO.
  const isReaderGone = error.code === 'EPIPE' || (error.code === 'EIO' && process.stdout.isTTY);
  if (!isReaderGone) loss ??= error;
  if (effect === 'reads' && outputFailureListeners.size === 0) exit();
  for (const listener of outputFailureListeners) listener();
}

function exit(): never {
  const status = process.exitCode ?? EXIT.done;
  if (loss === undefined) process.exit(status);
  // Report on standard error even under --json, because standard output has failed.
  const output = new Output({ isJson: false });
  const why = `standard output cannot be written: ${loss.message}`;
  if (status !== EXIT.done) {
    output.note(why);
    process.exit(status);
  }
  const error = new OmnikvError(effect === 'reads' ? 'OMNIKV_OUTPUT' : 'OMNIKV_ANSWER_LOST', why);
  output.failure(error);
  process.exit(error.exit);
}
