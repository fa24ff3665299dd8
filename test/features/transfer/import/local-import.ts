/** Imports keys into a `LocalRedis`, and lets a test act between the requests. */

import {
  KeyWriter,
  type WriterOptions,
} from '../../../../src/features/transfer/import/key-writer.ts';
import type { KeyPiece, PackedKey } from '../../../../src/features/redis/key-readers/index.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { localClient } from '../../redis/key-readers/local-client.ts';

export const LARGE_LENGTH = 12;

/** The pieces of a list that is too large for one transaction. */
export function largeList(key: string, times: Partial<KeyPiece> = {}): KeyPiece[] {
  return Array.from({ length: LARGE_LENGTH }, (_, part) => {
    const isLast = part === LARGE_LENGTH - 1;
    const content = { type: 'list', value: [String(part).padEnd(64 * 1_024)] } as const;
    return { db: 0, key, part, isLast, ttlMs: undefined, content, ...(isLast && times) };
  });
}

export class LocalImport {
  readonly redis = new LocalRedis();
  /** Is called before each request, with its number from 0. */
  onRequest: (number: number) => void = () => undefined;

  async write(
    pieces: readonly (KeyPiece | PackedKey)[],
    options: WriterOptions = {},
  ): Promise<KeyWriter> {
    let count = 0;
    const writer = new KeyWriter(
      localClient(this.redis, () => this.onRequest(count++)),
      options,
    );
    try {
      for (const piece of pieces) await writer.write(piece);
      await writer.flush();
      return writer;
    } catch (error) {
      await writer.settle();
      throw error;
    }
  }

  number(...command: string[]): number {
    return Number(this.redis.run(...command).slice(1));
  }
}
