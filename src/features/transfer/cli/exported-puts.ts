/** Gives the puts of an export their deadlines when they run line by line. */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { Client } from '../../../core/client/index.ts';
import { describeExpired } from '../formats/export-fields.ts';
import { readLeaderClock, type WallClock } from '../../redis/key-readers/leader-clock.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import type { KeyOperation } from '../../../cli/verbs/index.ts';
import type { Outcome } from '../../../cli/operations/operation-outcome.ts';

export class ExportedPuts {
  readonly #client: Client;
  readonly #deadlineMs: number;
  #clock: Promise<WallClock> | undefined;
  #expiredCount = 0;

  constructor(client: Client, deadlineMs: number) {
    this.#client = client;
    this.#deadlineMs = deadlineMs;
  }

  /** An expired put is not sent, because it would end a key that a client has written since. */
  async run(line: KeyOperation, run: (line: KeyOperation) => Promise<Outcome>): Promise<Outcome> {
    if (line.kind !== 'change' || line.operation.kind !== 'put' || line.expiresAtMs === undefined)
      return await run(line);
    let ttlMs: number;
    try {
      this.#clock ??= readLeaderClock(this.#client, { deadlineMs: this.#deadlineMs });
      ttlMs = line.expiresAtMs - (await this.#clock)();
    } catch (error) {
      this.#clock = undefined;
      if (!(error instanceof OmnikvError)) throw error;
      return { kind: 'failed', error, facts: {} };
    }
    if (ttlMs > 0) return await run({ ...line, operation: { ...line.operation, ttlMs } });
    this.#expiredCount += 1;
    return { kind: 'ok', answer: { json: { expired: true } } };
  }

  end(output: Output): void {
    if (this.#expiredCount > 0) output.note(describeExpired(this.#expiredCount));
  }
}
