/**
 * A client handle that writes down what it was asked and what it was answered (docs/internals/formats.md).
 *
 * The beginning of an operation is written before anything of it is sent; an unknown outcome has no
 * end. Left out: scans, watches, locks, reads of one node's own state (Q6), and repeats of an earlier request, whose
 * effect may lie before their call.
 */

import { Client, type Request, type ResponseTo, type Sender } from '../client/client.js';
import type { Settle } from '../client/exchanges/exchange.js';
import { EXIT, OmnikvError } from '../errors.js';
import { realClock } from '../platform/node/real-time.js';
import type { Clock } from '../platform/ports/index.js';
import { systemError } from '../system-error.js';
import { formatHistoryEvent, HISTORY_HEADER } from './history-lines.js';
import { HistoryRecorder } from './history-recorder.js';
import { recordCall } from './store-history.js';

export interface RecordHistoryOptions {
  /**
   * Takes one line of JSON, without its end; the header comes first. What it throws fails the call
   * whose line it was with OMNIKV_IO; a change may have been done all the same.
   */
  readonly writeLine: (line: string) => void;
  /** Monotonic. The machine's own unless a test brings another. */
  readonly clock?: Clock;
}

/** Errors after which nobody knows whether the change was executed. */
const TELL_NOTHING: readonly string[] = ['OMNIKV_PROTOCOL', 'OMNIKV_INTERNAL'];

/**
 * One recording of several handles: all that it is given are written down together. Two recordings
 * cannot be joined afterwards, as their clocks may stamp an answer before the call that caused it.
 */
export function startRecording(options: RecordHistoryOptions): (client: Client) => Client {
  const { writeLine, clock = realClock } = options;
  writeLine(HISTORY_HEADER);
  const recorder = new HistoryRecorder({
    nowUs: () => clock.nowMs() * 1_000,
    sink: (event) => {
      try {
        writeLine(formatHistoryEvent(event));
      } catch (error) {
        throw systemError(error, 'the history cannot be written');
      }
    },
  });
  const callers = new Callers(recorder);
  return (client) => new Client(recorded(client.sender, callers));
}

function recorded(sender: Sender, callers: Callers): Sender {
  return {
    send: (request, options, settle) => {
      const isRepeat = options.isOneShot === true && options.requestId !== undefined;
      sender.send(request, options, isRepeat ? settle : callers.begin(request, settle));
    },
    close: () => sender.close(),
  };
}

/** Gives each call under way a number, the lowest that is free: callers, as a reader sees them. */
class Callers {
  readonly #recorder: HistoryRecorder;
  readonly #busy: boolean[] = [];

  constructor(recorder: HistoryRecorder) {
    this.#recorder = recorder;
  }

  /** Settles as `settle` does, and writes it down first. */
  begin<R extends Request>(request: R, settle: Settle<ResponseTo<R>>): Settle<ResponseTo<R>> {
    const free = this.#busy.indexOf(false);
    const caller = free >= 0 ? free : this.#busy.length;
    const call = recordCall(this.#recorder, caller, request);
    if (call === undefined) return settle;
    this.#busy[caller] = true;
    return {
      resolve: (answer) => {
        this.#busy[caller] = false;
        settleOnceWritten(
          () => call.answered(answer),
          settle,
          () => settle.resolve(answer),
        );
      },
      reject: (error) => {
        // After an unknown outcome, the number of the caller is never used again (C4).
        const isOver = isCertain(error);
        if (isOver) this.#busy[caller] = false;
        const write = () => {
          if (isOver) call.failed();
        };
        settleOnceWritten(write, settle, () => settle.reject(error));
      },
    };
  }
}

/** An answer comes from a socket: an error that left this function would end the process. */
function settleOnceWritten(
  write: () => void,
  settle: Pick<Settle<never>, 'reject'>,
  pass: () => void,
): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    settle.reject(error);
    return;
  }
  pass();
}

function isCertain(error: OmnikvError): boolean {
  return error.exit !== EXIT.unknownOutcome && !TELL_NOTHING.includes(error.code);
}
