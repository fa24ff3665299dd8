/**
 * The base class of most commands on keys, locks and access rights: it opens a client, and reports
 * whether the operation succeeded, failed or has an unknown outcome (C4).
 *
 * If the outcome of a write in `answerTo` is unknown, including after Ctrl-C, the error has its
 * request id and the exact command that retries it so that it takes effect at most once (C5). There
 * is no such command for a write without a request id, or with an expired one.
 */

import { again, type Advice } from '../../core/base/advice/index.ts';
import type { Client } from '../../core/client/index.ts';
import { persistentClient } from '../../core/client/persistent-client.ts';
import { connectToCluster, type ClusterLocation } from '../../core/cluster/index.ts';
import { adviceOf, EXIT, OmnikvError, UnknownOutcomeError } from '../../core/base/errors.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import { hasTimeout } from '../base/arguments.ts';
import { ClusterCommand } from '../base/cluster-command.ts';
import type { DirectoryFlags } from '../base/cluster-command.ts';
import { withNextStep } from '../base/unavailable-error.ts';
import { verbOf } from '../verbs/index.ts';
import type { Answer, KeyOperation } from '../syntax/verb.ts';

export interface StoreFlags extends DirectoryFlags {
  readonly timeout: number;
  readonly 'only-node'?: string | undefined;
}

const MAX_SHOWN_COMMAND = 1_000;

export abstract class StoreCommand extends ClusterCommand {
  /** Whether the command may send many requests. It then outlasts a slow reply or an election. */
  protected isLong = false;
  #cluster: ClusterLocation | undefined;
  #client: Client | undefined;
  #lateSignal: AbortSignal | undefined;
  #isInterrupted = false;

  /** Runs `work` with a client, and always closes the client afterwards. */
  protected async withClient<Result>(
    flags: StoreFlags,
    work: (client: Client) => Promise<Result>,
  ): Promise<Result> {
    const client = await this.openClient(flags);
    try {
      return await this.step(`${this.commandName}: waiting for the cluster`, () => work(client));
    } finally {
      client.close();
    }
  }

  /** Opens a client for the cluster's current nodes. The caller closes it. */
  protected async openClient(flags: StoreFlags): Promise<Client> {
    this.#client = await this.#connect(flags);
    return this.#persistentIfLong(this.#client, flags);
  }

  /** Opens a client for a preparatory read, which leaves the handling of Ctrl-C as it is. The caller closes it. */
  protected async openReader(flags: StoreFlags): Promise<Client> {
    return this.#persistentIfLong(await this.#connect(flags), flags);
  }

  async #connect(flags: StoreFlags): Promise<Client> {
    const cluster = (this.#cluster = this.reachCluster(flags));
    const name = flags['only-node'];
    const onlyNode = name === undefined ? undefined : await this.nodeId(cluster, name);
    return await connectToCluster(cluster, { deadlineMs: flags.timeout, onlyNode });
  }

  #persistentIfLong(client: Client, { timeout: deadlineMs }: StoreFlags): Client {
    if (!this.isLong || hasTimeout(this.argv)) return client;
    // After an interruption, the requests that were sent get one more attempt's time.
    const signal = (this.#lateSignal ??= this.interruption.signalAfter(deadlineMs));
    return persistentClient(client, { deadlineMs, signal });
  }

  /**
   * Runs an operation. A write is one log entry with a request id, so a retry has no second effect
   * (C5).
   */
  protected async answerTo(operation: KeyOperation, flags: StoreFlags): Promise<Answer> {
    const options = { deadlineMs: flags.timeout, changesAs: 'oneShots' } as const;
    try {
      return await this.withClient(flags, async (client) => {
        return await verbOf(operation).run(client, operation, options);
      });
    } catch (error) {
      if (error instanceof UnknownOutcomeError) throw this.#withRetry(error);
      const node = flags['only-node'];
      // The client has seen only that node, so its message must not speak of the whole cluster.
      if (node !== undefined && error instanceof OmnikvError && error.code === 'OMNIKV_NO_QUORUM') {
        const message = `node ${node} reaches no leader with a quorum`;
        throw new OmnikvError(error.code, message, { cause: error });
      }
      throw error;
    }
  }

  /** On Ctrl-C, closes the client so that a pending write is reported as failed or unknown. */
  protected override interrupt(): void {
    if (this.#client === undefined || this.#isInterrupted) {
      super.interrupt();
      return;
    }
    this.#isInterrupted = true;
    this.#client.close();
  }

  override async catch(thrown: Error): Promise<void> {
    const error = this.#isInterrupted ? this.#asInterrupted(thrown) : thrown;
    await super.catch(await this.withNextStep(error));
  }

  protected async withNextStep(thrown: Error): Promise<Error> {
    return this.#cluster === undefined ? thrown : await withNextStep(this.#cluster, thrown);
  }

  #withRetry(error: UnknownOutcomeError): Error {
    const { requestId } = error;
    if (requestId === undefined || error.code === 'OMNIKV_REQUEST_EXPIRED') return error;
    const command = this.#retryCommand(requestId);
    const message = `${error.message}; request id ${requestId}`;
    const retry = new OmnikvError(error.code, message, { suggestions: [command], cause: error });
    return new AnsweredError(retry, { requestId });
  }

  /** Returns the command as it was typed, with --request-id added. */
  #retryCommand(requestId: string): Advice {
    const command = again({ 'request-id': requestId });
    if (this.output.advise(command).length <= MAX_SHOWN_COMMAND) return command;
    return `the same command with --request-id ${requestId}`;
  }

  #asInterrupted(thrown: Error): Error {
    const error = thrown instanceof AnsweredError ? thrown.error : thrown;
    const isUnknown = error instanceof OmnikvError && error.exit === EXIT.unknownOutcome;
    if (!isUnknown) {
      const message = `${this.commandName} was interrupted before it had an effect`;
      return new OmnikvError('OMNIKV_INTERRUPTED', message);
    }
    const interrupted = new OmnikvError(
      'OMNIKV_INTERRUPTED',
      `${this.commandName} was interrupted and may have taken effect: ${error.message}`,
      { suggestions: adviceOf(error), cause: error },
    );
    return new AnsweredError(interrupted, thrown instanceof AnsweredError ? thrown.answer : {});
  }
}
