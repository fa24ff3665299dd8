/** The results that an undo restores. A producer that has used one of their ids since would get them. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { carrierOf, CARRIERS, type Carrier } from '../../queues/job-queues/index.ts';
import { scanState } from './job-keys.ts';
import type { QueuePlace } from './list-jobs.ts';
import type { Restored } from './sort-jobs.ts';

export class OldResults {
  /** The ids of each library's results, and a database that has some of them. */
  readonly #found = new Map<Carrier, { readonly db: number; readonly ids: Set<ByteString> }>();

  static async find(
    { state, jobs }: Restored,
    { databases, prefix }: { readonly databases: readonly number[]; readonly prefix: string },
  ): Promise<OldResults> {
    const old = new OldResults();
    for (const carrier of Object.values(CARRIERS).filter(({ results }) => results)) {
      // An unfinished job stores its status there, and its retry has the same id.
      const unfinished = new Set(
        jobs.filter(({ queue }) => carrierOf(queue) === carrier).map(({ id }) => id),
      );
      const note = (db: number, key: ByteString): void => {
        const id = carrier.results!.idIn(key);
        if (id === undefined || unfinished.has(id) || !key.startsWith(prefix)) return;
        if (!old.#found.get(carrier)?.ids.add(id))
          old.#found.set(carrier, { db, ids: new Set([id]) });
      };
      for (const db of databases)
        for await (const page of scanState(state, db)) for (const key of page) note(db, key);
    }
    return old;
  }

  get carriers(): Carrier[] {
    return [...this.#found.keys()];
  }

  has(carrier: Carrier, id: ByteString): boolean {
    return this.#found.get(carrier)?.ids.has(id) === true;
  }

  /** Returns the queues to which the results may belong, and at least one for each library. */
  queuesAmong(places: readonly QueuePlace[]): QueuePlace[] {
    return [...this.#found].flatMap(([carrier, { db }]) => {
      const own = places.filter(({ queue }) => carrierOf(queue) === carrier);
      return own.length > 0 ? own : [{ db, queue: carrier.results!.defaultQueue }];
    });
  }
}
