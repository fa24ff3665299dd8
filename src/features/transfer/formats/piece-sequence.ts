/** Checks that the Redis records of a file form whole keys, which can be written as they are. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import {
  describeKey,
  rankOfId,
  type KeyPiece,
  type StreamItem,
} from '../../redis/key-readers/key-piece.ts';
import { FormatError } from './record.ts';

const ADVICE = 'The file may be cut off, filtered or sorted. Import it as omnikv export wrote it.';

export class PieceSequence {
  /** The last piece, if its key continues. */
  #open: KeyPiece | undefined;
  #stream: StreamSequence | undefined;

  /** Throws FormatError, as `end` does. */
  add(piece: KeyPiece, line: number): void {
    const open = this.#open;
    const { part, isLast, content } = piece;
    const isNext =
      open?.db === piece.db &&
      open.key === piece.key &&
      open.content.type === content.type &&
      open.part + 1 === part;
    if (!isNext) this.end(line);
    if (!isNext && part > 0) {
      throw new FormatError(line, `part ${part - 1} of ${describeKey(piece)} is missing`, ADVICE);
    }
    if (part === 0) this.#stream = content.type === 'stream' ? new StreamSequence() : undefined;
    const problem = this.#problemOf(piece);
    if (problem !== undefined) throw new FormatError(line, `${describeKey(piece)} ${problem}`);
    this.#open = isLast ? undefined : piece;
  }

  end(line?: number): void {
    const open = this.#open;
    if (open === undefined) return;
    throw new FormatError(line, `part ${open.part + 1} of ${describeKey(open)} is missing`, ADVICE);
  }

  #problemOf({ isLast, ttlMs, content }: KeyPiece): string | undefined {
    if (!isLast && ttlMs !== undefined) return 'has a TTL before its last part';
    if (content.type === 'string') return isLast ? undefined : 'is a string, which has one part';
    if (content.type !== 'stream') return content.value.length > 0 ? undefined : 'has no elements';
    const stream = this.#stream!;
    for (const item of content.value) {
      const problem = stream.add(item);
      if (problem !== undefined) return problem;
    }
    return isLast && !stream.hasCounters ? 'does not end with its counters' : undefined;
  }
}

class StreamSequence {
  hasCounters = false;
  readonly #groups = new Set<ByteString>();
  #entryCount = 0;
  #lastRank = 0n;

  /** Returns what is wrong with the item. */
  add(item: StreamItem): string | undefined {
    if (this.hasCounters) return 'continues after its counters';
    if (item.kind === 'counters') {
      this.hasCounters = true;
      const fits = rankOfId(item.lastId) >= this.#lastRank && item.entriesAdded >= this.#entryCount;
      return fits ? undefined : 'has counters that are lower than its entries';
    }
    if (item.kind === 'entry') {
      const previous = this.#lastRank;
      this.#lastRank = rankOfId(item.id);
      this.#entryCount += 1;
      return this.#lastRank > previous ? undefined : `has the entry ${item.id} out of order`;
    }
    if (this.#entryCount > 0) return `has an item of the kind ${item.kind} after its entries`;
    const isKnown = this.#groups.has(item.group);
    this.#groups.add(item.group);
    if (item.kind === 'group') return isKnown ? 'has the same group twice' : undefined;
    if (item.kind === 'pending' && rankOfId(item.id) === 0n) return 'has the pending entry 0-0';
    return isKnown ? undefined : `has an item of the kind ${item.kind} before its group`;
  }
}
