/** How this module talks to a Redis server or to omnikv's leader. */

import { textOfBytes } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError, type ErrorId } from '../../../core/base/errors.ts';
import { RejectionError, type Answer } from '../engine/batch/answers.ts';
import type { HiddenCommand } from '../engine/batch/hidden-command.ts';
import type { Arguments } from '../engine/model/command.ts';

export { AnswerParser, parseAnswer, RejectionError, type Answer } from '../engine/batch/answers.ts';

/** Runs commands that only read in one database, and returns their answers in order. */
export type Exchange = (db: number, commands: readonly Arguments[]) => Promise<readonly Answer[]>;

const ERROR_IDS: Readonly<Record<string, ErrorId>> = {
  NOPERM: 'OMNIKV_NOT_ALLOWED',
  OOM: 'OMNIKV_QUOTA_EXCEEDED',
};

/** Explains a rejection by a cluster, which becomes the `cause`. `failure` says what could not be done. */
export function errorOfRejection(failure: string, cause: RejectionError): OmnikvError {
  const message = `${failure}: ${textOfBytes(cause.message) ?? cause.message}`;
  return new OmnikvError(ERROR_IDS[cause.code] ?? 'OMNIKV_OPERATIONS_FAILED', message, { cause });
}

/** Decodes the answer to a hidden command, and throws an `OmnikvError` that names `feature` otherwise. */
export function accepted<Value>(
  command: HiddenCommand<never, Value>,
  answer: Answer | undefined,
  feature: string,
): Value {
  try {
    return command.decode(answer);
  } catch (error) {
    if (!(error instanceof RejectionError)) throw error;
    throw errorOfRejection(`the leader has rejected ${feature}`, error);
  }
}

/** Returns the server's Unix time in milliseconds. */
export async function readTime(exchange: Exchange): Promise<number> {
  const [answer] = await exchange(0, [['TIME']]);
  if (answer instanceof RejectionError) throw errorOfRejection('cannot read the time', answer);
  const [seconds, microseconds] = answer as readonly string[];
  return Number(seconds) * 1_000 + Math.floor(Number(microseconds) / 1_000);
}
