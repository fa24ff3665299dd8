/** Pages through the keys of a prefix, with whichever kind of listing the provider supports. */

import { ListObjectsCommand, ListObjectsV2Command, type _Object } from '@aws-sdk/client-s3';

import type { Call, Connection } from './bucket-connection.ts';
import { isNotImplemented } from './bucket-failures.ts';
import { StoreError } from './store.ts';

/** Pages can be empty if they cover only deleted versions, but not without end. */
const MAX_EMPTY_PAGES = 1_000;

interface Page {
  readonly objects: readonly _Object[];
  readonly isTruncated: boolean | undefined;
  /** What the next request must send, if the page says so. */
  readonly next: string | undefined;
}

export class Lister {
  readonly #connection: Connection;
  readonly #input: { readonly Bucket: string; readonly Prefix: string; readonly Delimiter: '/' };
  /** The `marker` is the older listing, ListObjects. */
  #method: 'startAfter' | 'token' | 'marker' = 'startAfter';

  constructor(connection: Connection, bucket: string, prefix: string) {
    this.#connection = connection;
    this.#input = { Bucket: bucket, Prefix: prefix, Delimiter: '/' };
  }

  /** Yields every key after `after` once, and earlier ones if the provider cannot skip them (Y26). */
  async *pages(call: Call, after: string | undefined): AsyncGenerator<readonly _Object[], void> {
    const method = this.#method;
    const [cursors, firstKeys] = [new Set<string>(), new Set<string>()];
    let emptyCount = 0;
    for (let cursor: string | undefined; ;) {
      const page = await this.#page(call, method, after, cursor);
      const isStuck = page?.isTruncated === true && !page.next;
      if (page === undefined || (isStuck && method !== 'marker' && cursor === undefined)) {
        const mayLackStart = page === undefined && method === 'startAfter' && after !== undefined;
        this.#method = mayLackStart ? 'token' : 'marker';
        yield* this.pages(call, after);
        return;
      }
      if (isStuck || page.isTruncated === undefined)
        throw unusable(call, 'the answer is not a complete S3 listing');
      const firstKey = page.objects[0]?.Key;
      emptyCount = firstKey === undefined ? emptyCount + 1 : 0;
      const isRepeated =
        (firstKey !== undefined && firstKeys.has(firstKey)) ||
        (page.isTruncated && cursors.has(page.next!));
      if (isRepeated || emptyCount > MAX_EMPTY_PAGES)
        throw unusable(
          call,
          'the server ignores the token for the next page, so the listing never ends',
        );
      yield page.objects;
      if (!page.isTruncated) return;
      cursor = page.next!;
      cursors.add(detached(cursor));
      if (firstKey !== undefined) firstKeys.add(detached(firstKey));
    }
  }

  /** Returns undefined if the provider lacks the method, and another one can be tried. */
  async #page(
    call: Call,
    method: 'startAfter' | 'token' | 'marker',
    after: string | undefined,
    cursor: string | undefined,
  ): Promise<Page | undefined> {
    return await this.#connection.run(call, async (client, options) => {
      if (method === 'marker') {
        const command = new ListObjectsCommand({ ...this.#input, Marker: cursor ?? after });
        const { Contents: objects = [], ...page } = await client.send(command, options);
        const next = page.NextMarker ?? objects.at(-1)?.Key;
        return { objects, isTruncated: page.IsTruncated, next };
      }
      const command = new ListObjectsV2Command({
        ...this.#input,
        ContinuationToken: cursor,
        StartAfter: method === 'startAfter' && cursor === undefined ? after : undefined,
      });
      try {
        const { Contents: objects = [], ...page } = await client.send(command, options);
        return { objects, isTruncated: page.IsTruncated, next: page.NextContinuationToken };
      } catch (error) {
        if (cursor === undefined && isNotImplemented(error)) return undefined;
        throw error;
      }
    });
  }
}

/** A substring would keep the text of its whole page in memory. */
export function detached(text: string): string {
  return Buffer.from(text).toString();
}

function unusable({ what }: Call, reason: string): StoreError {
  return new StoreError('rejected', `${what}: ${reason}`, {
    suggestions: ['Check that AWS_ENDPOINT_URL names an S3 server, and that no proxy caches it.'],
  });
}
