/** How this module talks to a Redis server or to omnikv's leader. */

import { textOfBytes, type ByteString } from '../../base/codec/byte-string.js';
import { OmnikvError, type ErrorId } from '../../base/errors.js';
import type { Arguments } from '../../logic/redis-commands/model/command.js';

/** The server answered a command with an error. The message begins with a code, such as `ERR`. */
export class RejectionError extends Error {}

/** A reply in RESP2. */
export type Answer = ByteString | number | null | RejectionError | readonly Answer[];

/** Runs commands that only read in one database, and returns their answers in order. */
export type Exchange = (db: number, commands: readonly Arguments[]) => Promise<readonly Answer[]>;

const ERROR_IDS: Readonly<Record<string, ErrorId>> = {
  NOPERM: 'OMNIKV_NOT_ALLOWED',
  OOM: 'OMNIKV_QUOTA_EXCEEDED',
};
const MAX_LINE_LENGTH = 1_024 * 1_024;
const NOT_RESP = 'the server does not answer like a Redis';

/** Explains a rejection by a cluster. `failure` says what could not be done. */
export function errorOfRejection(failure: string, { message }: RejectionError): OmnikvError {
  const reason = textOfBytes(message) ?? message;
  return new OmnikvError(
    ERROR_IDS[reason.split(' ', 1)[0]!] ?? 'OMNIKV_OPERATIONS_FAILED',
    `${failure}: ${reason}`,
  );
}

/** Parses one complete reply that omnikv's leader has encoded. */
export function parseAnswer(bytes: ByteString): Answer {
  return new AnswerParser().add(bytes)[0]!;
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
