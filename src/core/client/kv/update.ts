/** Optimistic read-modify-write: read some keys, and commit only if none of them has changed. */

import { OmnikvError } from '../../base/errors.ts';
import type { Check, Statement } from '../../store/kv/operations/index.ts';
import type { ValueWithTtl } from '../../store/wire/client-messages.ts';
import type { CallOptions, Written } from '../options.ts';
import { expectReply } from '../results.ts';
import type { HandleContext } from './handle-context.ts';
import { throwForProgram } from './program-error.ts';
import { transactionOverQuota } from './transaction-builder.ts';

const MAX_BACKOFF_MS = 250;
/** A retry needs this much time left, because a commit that times out has an unknown outcome. */
const MIN_RETRY_MS = 50;

type Found = readonly (ValueWithTtl | undefined)[];

/**
 * `plan` turns the values that were read into writes. Its errors pass through unchanged, because
 * they come from the program.
 */
export async function update(
  { client, ports, ...defaults }: HandleContext,
  keys: readonly string[],
  plan: (found: Found) => Promise<readonly Statement[] | undefined>,
  { deadlineMs = defaults.deadlineMs, signal }: CallOptions = {},
): Promise<Written | undefined> {
  const { clock, scheduler, random } = ports;
  const endsAtMs = clock.nowMs() + deadlineMs;
  const limits = (): CallOptions => {
    const leftMs = endsAtMs - clock.nowMs();
    if (leftMs > 0) return { deadlineMs: leftMs, signal };
    return throwForProgram(timedOut(`the update took more than ${deadlineMs} ms`));
  };
  for (let attempt = 1; ; attempt++) {
    const startedAtMs = clock.nowMs();
    const read = {
      kind: 'getMany',
      keys,
      consistency: 'linearizable',
      omitsValues: false,
    } as const;
    const { found } = await client.send(read, limits()).catch(throwForProgram);
    const statements = await plan(found);
    if (statements === undefined) return undefined;
    const checks = keys.map((key, at) => unchanged(key, found[at]));
    const reply = await client
      .send({ kind: 'transaction', checks, statements, onError: 'abort' }, limits())
      .catch(throwForProgram);
    if (reply.kind === 'quotaExceeded') throwForProgram(transactionOverQuota());
    if (reply.kind !== 'checkFailed') {
      const outcome = reply.kind === 'aborted' ? reply.reply : reply;
      return { version: expectReply(outcome, 'committed', keys[0] ?? '').version };
    }
    const tookMs = clock.nowMs() - startedAtMs;
    const pauseMs =
      random.fraction() * Math.min(Math.max(1, tookMs) * 2 ** attempt, MAX_BACKOFF_MS);
    if (clock.nowMs() + pauseMs + Math.max(MIN_RETRY_MS, 2 * tookMs) > endsAtMs) {
      const key = JSON.stringify(keys[reply.at]);
      throwForProgram(
        timedOut(`all ${attempt} attempts of the update met another write, the last one to ${key}`),
      );
    }
    await new Promise<void>((resolve) => scheduler.after(pauseMs, resolve));
  }
}

function unchanged(key: string, found: ValueWithTtl | undefined): Check {
  return {
    kind: 'key',
    key,
    condition:
      found === undefined ? { kind: 'absent' } : { kind: 'version', version: found.version },
  };
}

function timedOut(reason: string): OmnikvError {
  return new OmnikvError('OMNIKV_TIMEOUT', `${reason}; nothing was changed`);
}
