/**
 * Wraps a client so that it records its requests and responses (docs/internals/formats.md).
 *
 * The beginning of an operation is written before anything is sent, and an operation with an
 * unknown outcome gets no end. Only linearizable gets that return values, valid writes of keys and
 * transactions are recorded; scans, watches, locks and local reads (Q6) are not. Neither are
 * retries by request id, because they may have taken effect before their call.
 */

import { Client, type Request, type ResponseTo, type Sender } from '../../core/client/client.ts';
import type { Settle } from '../../core/client/exchanges/exchange.ts';
import { EXIT, OmnikvError } from '../../core/base/errors.ts';
import { realClock } from '../../core/base/platform/node/real-time.ts';
import type { Clock } from '../../core/base/platform/ports/index.ts';
import { systemError } from '../../core/base/system-error.ts';
import { formatHistoryEvent, HISTORY_HEADER } from './history-lines.ts';
import { HistoryRecorder } from './history-recorder.ts';
import { recordCall } from './store-history.ts';

export interface RecordHistoryOptions {
  /**
   * Receives each line of JSON without its line break, starting with the header. If it throws for a
   * later line, the call being recorded fails with OMNIKV_IO or OMNIKV_PROCESS_LIMIT, although a
   * write may have taken effect.
   */
  readonly writeLine: (line: string) => void;
  /** A monotonic clock. Default: the real clock. */
  readonly clock?: Clock;
}

/**
 * Errors that leave it unknown whether the write was executed, besides those whose exit code says
 * so.
 */
const INDEFINITE_ERRORS: readonly string[] = ['OMNIKV_PROTOCOL', 'OMNIKV_INTERNAL'];

/**
 * Starts one recording, and returns a function that adds a client to it. Two recordings cannot be
 * merged afterwards, because their timestamps could put a response before the call that caused it.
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

/** Gives each pending call the lowest free number, which appears as `client` in the history. */
class Callers {
  readonly #recorder: HistoryRecorder;
  readonly #busy: boolean[] = [];

  constructor(recorder: HistoryRecorder) {
    this.#recorder = recorder;
  }

  /**
   * Records the call, and returns a `Settle` that records the outcome before passing it on. Returns
   * `settle` itself for a request that histories leave out.
   */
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
        // After an unknown outcome, the caller's number is never reused (C4).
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

/**
 * Calls `write`, which appends to the history, and then `pass`. If `write` throws an `OmnikvError`,
 * the call is rejected instead. This runs in a socket callback, where an exception would crash the
 * process.
 */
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
  return error.exit !== EXIT.unknownOutcome && !INDEFINITE_ERRORS.includes(error.code);
}
