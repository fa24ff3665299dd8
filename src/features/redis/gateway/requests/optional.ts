/** Requests whose results a client can do without, if the leader is away. */

import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import type { HiddenCommand } from '../../engine/batch/hidden-command.ts';
import type { UnitResult } from '../../engine/batch/results.ts';
import type { Scheduler } from '../../../../core/base/platform/ports/index.ts';

/** About as long as an election takes. */
const WAIT_MS = 1_000;

/** Resolves to the decoded reply, or to undefined if the request or its command has failed. */
export async function optionalValue<Value>(
  command: HiddenCommand<never, Value>,
  request: Promise<{ readonly result: UnitResult }>,
): Promise<Value | undefined> {
  try {
    return command.tryDecode(lastAnswerOf((await request).result));
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  }
}

/** Resolves to undefined if the work takes longer than a client should wait for it. It then goes on. */
export function briefly<T>(scheduler: Scheduler, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = scheduler.after(WAIT_MS, () => resolve(undefined));
    void work.then(resolve, reject).finally(() => timer.cancel());
  });
}
