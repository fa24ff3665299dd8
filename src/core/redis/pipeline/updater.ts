/**
 * Runs updates outside MULTI. An update is a command such as APPEND, for which the gateway reads
 * the key and computes its next value. Concurrent updates of one key would keep invalidating each
 * other's reads, so they wait in a queue, and all that are waiting share one read and one write.
 */

import { replyOfError } from '../../keyspace/model/errors.js';
import type { Update } from '../commands/plan.js';
import type { Reply } from '../../keyspace/model/reply.js';
import type { Cluster } from './cluster.js';
import { runAtomically } from './optimistic.js';

interface Waiter {
  readonly update: Update;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: unknown) => void;
}

export class Updater {
  readonly #cluster: Cluster;
  /** Has an entry for each key with a write in progress. A connection has at most one waiter. */
  readonly #queues = new Map<string, Map<Update, Waiter>>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  run(update: Update): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const waiter = { update, resolve, reject };
      const queue = this.#queues.get(update.key);
      if (queue === undefined) void this.#drain(update.key, new Map([[update, waiter]]));
      else queue.set(update, waiter);
    });
  }

  /**
   * Drops the update if it is still queued, and its promise then never settles. Without a quorum a
   * queue does not move, and would otherwise keep the updates of every closed connection.
   */
  cancel(update: Update): void {
    this.#queues.get(update.key)?.delete(update);
  }

  async #drain(key: string, queue: Map<Update, Waiter>): Promise<void> {
    this.#queues.set(key, queue);
    while (queue.size > 0) {
      const waiters = [...queue.values()];
      queue.clear();
      try {
        const [replies] = (await runAtomically(this.#cluster, [chain(key, waiters)], [])) as [
          Reply[],
        ];
        waiters.forEach(({ resolve }, at) => resolve(replies[at]!));
      } catch (error) {
        for (const { reject } of waiters) reject(error);
      }
    }
    this.#queues.delete(key);
  }
}

/** One update that applies the waiting ones in order, and replies with the array of their replies. */
function chain(key: string, waiters: readonly Waiter[]): Update {
  return {
    kind: 'update',
    key,
    apply: (current) => {
      let value: string | undefined;
      const reply = waiters.map(({ update }) => {
        try {
          const updated = update.apply(value ?? current);
          value = updated.value ?? value;
          return updated.reply;
        } catch (error) {
          return replyOfError(error);
        }
      });
      return { value, reply };
    },
  };
}
