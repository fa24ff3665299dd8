/** Parses the replies of omnikv's leader, or of a Redis server. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { saysUnknownCommand } from '../../../../core/base/error-texts.ts';
import { CommandError } from '../model/errors.ts';
import type { UnitResult } from './results.ts';

/** The server answered a command with an error. A gateway may pass it on to its client. */
export class RejectionError extends CommandError {
  /** The first word, which Redis's protocol reserves for the kind of error, such as `NOPERM`. */
  get code(): string {
    return this.message.split(' ', 1)[0]!;
  }

  get isUnknownCommand(): boolean {
    return saysUnknownCommand(this.message);
  }
}

/** A reply in RESP2. */
export type Answer = ByteString | number | null | RejectionError | readonly Answer[];

const MAX_LINE_LENGTH = 1_024 * 1_024;
const NOT_RESP = 'the server does not answer like a Redis';

export function answerOf(result: UnitResult): Answer {
  if (result.kind === 'discarded') return new RejectionError(result.error);
  if (result.kind === 'transaction') return result.replies.map(parseAnswer);
  // A unit without commands has no reply.
  return result.reply === '' ? null : parseAnswer(result.reply);
}

/** The answer to the last command of a unit. A status becomes null, so that it is not taken for a value. */
export function lastAnswerOf(result: UnitResult): Answer {
  if (result.kind === 'discarded') return answerOf(result);
  const reply = result.kind === 'transaction' ? result.replies.at(-1)! : result.reply;
  return reply === '' || reply.startsWith('+') ? null : parseAnswer(reply);
}

/** Parses one complete reply that omnikv's leader has encoded. */
export function parseAnswer(bytes: ByteString): Answer {
  return bytes === '+OK\r\n' ? 'OK' : new AnswerParser().add(bytes)[0]!;
}

/** Parses replies from chunks that may end anywhere. */
export class AnswerParser {
  #rest: ByteString = '';
  /** A large string is joined only when all of it has arrived. */
  #neededLength = 0;
  #open: OpenArray | undefined;

  /** Returns the replies that the chunk completes. Throws if the bytes are not RESP2. */
  add(chunk: ByteString): Answer[] {
    const answers: Answer[] = [];
    const bytes = (this.#rest += chunk);
    if (bytes.length < this.#neededLength) return answers;
    this.#neededLength = 0;
    let at = 0;
    for (let end; (end = bytes.indexOf('\n', at)) !== -1; at = end + 1) {
      const type = bytes[at];
      if (type === '+' || type === '-') {
        const line = bytes.slice(at + 1, end - 1);
        this.#complete(type === '+' ? line : new RejectionError(line), answers);
        continue;
      }
      // A gateway's client may use RESP3, in which hidden commands differ only by this null.
      if (type === '_') {
        this.#complete(null, answers);
        continue;
      }
      const number = integerOf(bytes, at + 1, end - 1);
      if (type === ':') this.#complete(number, answers);
      else if (type !== '$' && type !== '*') throw new Error(NOT_RESP);
      else if (number < 0) this.#complete(null, answers);
      else if (type === '*') {
        if (number === 0) this.#complete([], answers);
        else this.#open = { items: [], length: number, parent: this.#open };
      } else if (end + number + 3 > bytes.length) {
        this.#neededLength = end + number + 3 - at;
        break;
      } else {
        this.#complete(bytes.slice(end + 1, end + 1 + number), answers);
        end += number + 2;
      }
    }
    this.#rest = bytes.slice(at);
    if (this.#neededLength === 0 && this.#rest.length > MAX_LINE_LENGTH) throw new Error(NOT_RESP);
    return answers;
  }

  #complete(item: Answer, answers: Answer[]): void {
    let answer = item;
    for (let open = this.#open; open !== undefined; open = this.#open = open.parent) {
      if (open.items.push(answer) < open.length) return;
      answer = open.items;
    }
    answers.push(answer);
  }
}

interface OpenArray {
  readonly items: Answer[];
  readonly length: number;
  readonly parent: OpenArray | undefined;
}

function integerOf(bytes: ByteString, from: number, to: number): number {
  const isNegative = bytes[from] === '-';
  let number = 0;
  for (let at = isNegative ? from + 1 : from; at < to; at++) {
    const digit = bytes.charCodeAt(at) - 0x30;
    if (digit < 0 || digit > 9) throw new Error(NOT_RESP);
    number = number * 10 + digit;
  }
  return isNegative ? -number : number;
}
