/** How this module talks to a Redis server or to omnikv's leader. */

import type { ByteString } from '../../base/codec/byte-string.js';
import type { Arguments } from '../../logic/redis-commands/model/command.js';

/** The server answered a command with an error. The message begins with a code, such as `ERR`. */
export class RejectionError extends Error {}

/** A reply in RESP2. */
export type Answer = ByteString | number | null | RejectionError | readonly Answer[];

/** Runs commands that only read in one database, and returns their answers in order. */
export type Exchange = (db: number, commands: readonly Arguments[]) => Promise<readonly Answer[]>;

/** Parses one complete reply that omnikv's leader has encoded. */
export function parseAnswer(bytes: ByteString): Answer {
  let at = 0;
  const parse = (): Answer => {
    const end = bytes.indexOf('\r\n', at);
    const type = bytes[at];
    const line = bytes.slice(at + 1, end);
    at = end + 2;
    if (type === '+') return line;
    if (type === '-') return new RejectionError(line);
    const number = Number(line);
    if (type === ':') return number;
    if (number < 0) return null;
    if (type === '*') return Array.from({ length: number }, parse);
    at += number + 2;
    return bytes.slice(end + 2, at - 2);
  };
  return parse();
}
