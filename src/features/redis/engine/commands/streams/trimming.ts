/** The options of XADD and XTRIM, and how many entries they remove. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { StreamId } from '../../../../../core/store/kv/redis/stream/id.ts';
import type { Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf, optionOf } from '../../model/arguments.ts';
import type { Context } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { idArgument } from './arguments.ts';

/** Redis's defaults for `stream-node-max-entries` and `stream-node-max-bytes`. */
const NODE_ENTRIES = 100;
const NODE_BYTES = 4096;
/** An approximate trim removes at most this many nodes, unless LIMIT says otherwise. */
const DEFAULT_LIMIT_NODES = 100;

export class Trimming {
  /** The maximum length, or the minimum id. */
  #threshold: number | StreamId | undefined;
  #isApproximate = false;
  #limit: number | undefined;

  /** Reads the next option if it is one of trimming and has a value. Returns whether it did. */
  read(args: ArgumentCursor): boolean {
    if (args.left < 2) return false;
    const option = optionOf(args.peek());
    if (option !== 'maxlen' && option !== 'minid' && option !== 'limit') return false;
    args.next();
    if (option === 'limit') {
      this.#limit = countOf(args.next(), 'LIMIT');
      return true;
    }
    if (this.#threshold !== undefined) {
      throw invalid('MAXLEN and MINID options at the same time are not compatible');
    }
    let value = args.next();
    if ((value === '~' || value === '=') && args.hasNext()) {
      this.#isApproximate = value === '~';
      value = args.next();
    }
    this.#threshold = option === 'maxlen' ? countOf(value, 'MAXLEN') : idArgument(value);
    return true;
  }

  /** Checks that the options fit together. */
  check({ needsThreshold }: { readonly needsThreshold: boolean }): void {
    if (this.#threshold === undefined) {
      if (this.#limit) throw invalid('LIMIT cannot be used without specifying a trimming strategy');
      if (needsThreshold) throw invalid('XTRIM must be called with a trimming strategy');
    }
    if (this.#limit !== undefined && !this.#isApproximate) {
      throw invalid('LIMIT cannot be used without the special ~ option');
    }
  }

  /** Returns the number of entries that were removed. */
  trim(context: Context, key: ByteString, stream: Stream): number {
    const threshold = this.#threshold;
    if (threshold === undefined) return 0;
    let count =
      typeof threshold === 'number' ? stream.size - threshold : stream.countBelow(threshold);
    if (count > 0 && this.#isApproximate) count = this.#inWholeNodes(stream, count);
    if (count <= 0) return 0;
    context.db.edit(key, 'stream', { kind: 'streamTrim', count });
    context.notify('stream', 'xtrim', key);
    return count;
  }

  /**
   * Redis stores entries in nodes, and `~` removes only whole nodes. Here a node is notional: it
   * begins at every multiple of its length among all entries that were ever added. That gives
   * Redis's results for small entries, and spares most calls an effect.
   */
  #inWholeNodes(stream: Stream, wanted: number): number {
    const limit = this.#limit ?? DEFAULT_LIMIT_NODES * NODE_ENTRIES;
    const count = limit === 0 ? wanted : Math.min(wanted, limit);
    if (count === stream.size) return count;
    return count - ((stream.addedCount - stream.size + count) % entriesPerNode(stream));
  }
}

/** A node of large entries is shorter, so that `~` keeps only a few kilobytes too many. */
export function entriesPerNode({ size, contentBytes }: Stream): number {
  if (size === 0) return NODE_ENTRIES;
  return Math.max(1, Math.min(NODE_ENTRIES, Math.floor((NODE_BYTES * size) / contentBytes)));
}

function countOf(text: ByteString, option: string): number {
  const count = integerOf(text);
  if (count < 0) throw new CommandError(`ERR The ${option} argument must be >= 0.`);
  return count;
}

function invalid(reason: string): CommandError {
  return new CommandError(`ERR syntax error, ${reason}`);
}
