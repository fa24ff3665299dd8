/**
 * How the process ends: everything written first, and with a status that stays true if the answer
 * could not be written (U10). A command decides its status before its answer is on its way, so:
 *
 * | the answer …                  | a command that only reads | one that changes something            |
 * |-------------------------------|---------------------------|---------------------------------------|
 * | has no reader (`\| head -1`)  | ends at once, status 0    | goes on to its end, with its status   |
 * | cannot be written (disk full) | ends at once, status 74   | goes on to its end; 0 becomes 75      |
 *
 * A failure to write to standard error changes no status.
 */

import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';
import { EXIT, OmnikvError } from '../../core/errors.js';
import { writeFullySync } from '../../core/platform/node/write-fully.js';
import { Output } from './output.js';

export type Effect = 'reads' | 'changes';

let effect: Effect = 'reads';
let loss: Error | undefined;

/** To be called before anything is written. Help and version only read. */
export function watchStreams(): void {
  effect = 'reads';
  loss = undefined;
  listenAlone();
  process.stderr.on('error', () => undefined);
  if (!(process.stdout instanceof Socket)) writeWholeChunks(process.stdout);
}

export function commandBegins(itsEffect: Effect): void {
  effect = itsEffect;
  listenAlone();
}

/** A command of oclif comes with a listener that throws all but EPIPE. */
function listenAlone(): void {
  process.stdout.removeAllListeners('error');
  process.stdout.on('error', answerFailed);
}

/** Why the answer could not be written; undefined if its reader went away. */
export function answerLoss(): Error | undefined {
  return loss;
}

/**
 * The kernel keeps a signal that nobody listens to from process 1, which a command in a container
 * mostly is: `docker stop` would wait in vain, and kill it. So it does by hand what the signal does
 * elsewhere.
 */
export function endOnSignalsAsProcessOne(): void {
  if (process.pid !== 1) return;
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}

/** Node writes to pipes without waiting: exit alone would cut a large answer. */
export async function endProcess(): Promise<never> {
  await Promise.all([process.stdout, process.stderr].map(flushed));
  return exit();
}

async function flushed(stream: NodeJS.WriteStream): Promise<void> {
  await new Promise<void>((resolve) => {
    stream.write('', () => resolve());
  });
}

/** Node takes a file for written when the disk took only a part: the end would be missing. */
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
  // What is written to a terminal that was closed ends in EIO.
  const isReaderGone = error.code === 'EPIPE' || (error.code === 'EIO' && process.stdout.isTTY);
  if (!isReaderGone) loss ??= error;
  // A command that has something to put right hears of it as of a signal.
  if (process.emit('SIGPIPE', 'SIGPIPE')) return;
  if (effect === 'reads') exit();
}

function exit(): never {
  const status = process.exitCode ?? EXIT.done;
  if (loss === undefined) process.exit(status);
  // Also under --json: standard output takes nothing.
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
