/**
 * Combines the commands that all connections have ready in one turn of the event loop. Writes become
 * few transactions, each one log entry, and reads become few requests.
 *
 * Commands of different connections are concurrent, so any order between them is valid. If a batch
 * is rejected for its content, its runs are sent one by one, so that no connection fails because of
 * another's command.
 */

import type { OmnikvError } from '../../errors.js';
import { MAX_TRANSACTION_KEYS } from '../../kv/model/format-constants.js';
import type { Statement } from '../../kv/operations/index.js';
import type { StatementReply } from '../../kv/operations/replies.js';
import { keyCountOf } from '../../kv/operations/transaction.js';
import { REDIS_BATCH_BYTES } from '../../limits.js';
import type { Step } from '../commands/plan.js';
import { replyOfRead } from '../commands/statements.js';
import type { Cluster } from './cluster.js';
import { dependsOnContent, errorOfUncommitted } from './failures.js';

/** Receives the outcome of a run. Exactly one method is called, in a later turn than `submit`. */
export interface RunOwner {
  /** The replies to the run's statements begin at `replies[at]`. */
  runSucceeded(run: Run, replies: readonly StatementReply[], at: number): void;
  runFailed(run: Run, error: OmnikvError): void;
}

/**
 * Consecutive steps of one connection, which take effect in order and at one instant (G3). A step
 * holds the statements of one command, or of one whole MULTI.
 */
export class Run {
  readonly steps: Step[] = [];
  isRead = true;
  keyCount = 0;
  /** An estimate, which counts characters as bytes. */
  sizeBytes = 0;

  constructor(readonly owner: RunOwner) {}

  /** Adds the step, unless the run has other statements and would become too large. */
  add(step: Step): boolean {
    let { keyCount, sizeBytes } = this;
    for (const statement of step.statements) {
      keyCount += keyCountOf(statement);
      sizeBytes += sizeOf(statement);
    }
    if (this.keyCount > 0 && !fits(keyCount, sizeBytes)) return false;
    this.steps.push(step);
    this.isRead &&= step.isRead;
    this.keyCount = keyCount;
    this.sizeBytes = sizeBytes;
    return true;
  }
}

export class Batcher {
  readonly #cluster: Cluster;
  #reads: Run[] = [];
  #writes: Run[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The run must have at least one statement, and no more keys than a transaction. */
  submit(run: Run): void {
    if (this.#reads.length + this.#writes.length === 0)
      this.#cluster.ports.scheduler.defer(this.#flush);
    (run.isRead ? this.#reads : this.#writes).push(run);
  }

  readonly #flush = (): void => {
    const [reads, writes] = [this.#reads, this.#writes];
    this.#reads = [];
    this.#writes = [];
    this.#sendInBatches(writes);
    this.#sendInBatches(reads);
  };

  #sendInBatches(runs: readonly Run[]): void {
    let from = 0;
    let keyCount = 0;
    let sizeBytes = 0;
    for (let at = 0; at < runs.length; at++) {
      const run = runs[at]!;
      if (at > from && !fits(keyCount + run.keyCount, sizeBytes + run.sizeBytes)) {
        this.#send(runs.slice(from, at));
        [from, keyCount, sizeBytes] = [at, 0, 0];
      }
      keyCount += run.keyCount;
      sizeBytes += run.sizeBytes;
    }
    if (from < runs.length) this.#send(runs.slice(from));
  }

  #send(runs: readonly Run[]): void {
    const statements: Statement[] = [];
    const starts: number[] = [];
    for (const run of runs) {
      starts.push(statements.length);
      for (const step of run.steps)
        for (const statement of step.statements) statements.push(statement);
    }
    const succeed = (replies: readonly StatementReply[]): void => {
      runs.forEach((run, at) => run.owner.runSucceeded(run, replies, starts[at]!));
    };
    const reject = (error: OmnikvError): void => {
      if (runs.length > 1 && dependsOnContent(error)) for (const run of runs) this.#send([run]);
      else for (const run of runs) run.owner.runFailed(run, error);
    };
    if (runs[0]!.isRead) {
      const keys = statements.map((statement) => ('key' in statement ? statement.key : ''));
      const omitsValues = !statements.some(({ kind }) => kind === 'read');
      this.#cluster.submit(
        { kind: 'getMany', keys, consistency: 'linearizable', omitsValues },
        {
          resolve: ({ found }) =>
            succeed(statements.map((each, at) => replyOfRead(each, found[at]))),
          reject,
        },
      );
      return;
    }
    this.#cluster.submit(
      { kind: 'transaction', checks: [], statements, onError: 'continue' },
      {
        resolve: (reply) => {
          if (reply.kind === 'committed') succeed(reply.replies);
          else reject(errorOfUncommitted(reply));
        },
        reject,
      },
    );
  }
}

function fits(keyCount: number, sizeBytes: number): boolean {
  return keyCount <= MAX_TRANSACTION_KEYS && sizeBytes <= REDIS_BATCH_BYTES;
}

function sizeOf(statement: Statement): number {
  if (statement.kind === 'delete') return statement.keys.reduce((sum, key) => sum + key.length, 0);
  if (statement.kind !== 'put' || statement.value.kind === 'u64') return statement.key.length;
  return statement.key.length + statement.value.value.length;
}
