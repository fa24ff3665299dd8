/** Finds the command that a connection sends most often, and the usual first segment of that command's keys. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments, Command } from '../../engine/model/command.ts';
import { copyOf } from './units.ts';

type KeyPlaces = Partial<Pick<Command, 'keys' | 'movableKeys'>>;

interface Count {
  count: number;
  /** The candidate of a majority vote, which needs no memory for the other segments. */
  keyPrefix: ByteString;
  lead: number;
}

/**
 * A key can be a secret, or begin with one. A first segment is therefore shown only if it looks like
 * a word, with at most two digits, and if something follows it.
 */
const WORD_SEGMENT = /^(?=[\w.{}-]{1,32}:[^])(?:[^\d:]*\d){0,2}[^\d:]*:/;
const MAX_SEGMENT_BYTES = 33;

export class CommandTally {
  /** Each name is that of a known command, so their number is small. */
  readonly #counts = new Map<string, Count>();

  add(command: Pick<Command, 'name'> & KeyPlaces, args: Arguments): void {
    let counted = this.#counts.get(command.name);
    if (counted === undefined) {
      counted = { count: 0, keyPrefix: '', lead: 0 };
      this.#counts.set(command.name, counted);
    }
    counted.count++;
    const key = firstKeyOf(command, args);
    if (key === undefined) return;
    const { keyPrefix } = counted;
    if (keyPrefix !== '' && key.startsWith(keyPrefix)) counted.lead++;
    else if (counted.lead > 0) counted.lead--;
    else {
      const start = key.slice(0, MAX_SEGMENT_BYTES + 1);
      const segment = start.includes(':') ? WORD_SEGMENT.exec(start)?.[0] : undefined;
      counted.keyPrefix = segment === undefined ? '' : copyOf(segment);
      counted.lead = segment === undefined ? 0 : 1;
    }
  }

  /** Returns the result since the last call. Both strings are empty if there is nothing to show. */
  take(): { readonly command: string; readonly keyPrefix: ByteString } {
    let most = { command: '', keyPrefix: '', count: 0 };
    for (const [command, { count, keyPrefix, lead }] of this.#counts) {
      // A short connection sends AUTH or SELECT as often as the command for which it was opened.
      if (count > most.count || (count === most.count && most.keyPrefix === ''))
        most = { command, keyPrefix: lead > 0 ? keyPrefix : '', count };
    }
    this.#counts.clear();
    return { command: most.command, keyPrefix: most.keyPrefix };
  }
}

function firstKeyOf({ keys, movableKeys }: KeyPlaces, args: Arguments) {
  if (keys !== undefined && keys[0] > 0) return args[keys[0]];
  if (movableKeys?.kind !== 'counted') return undefined;
  return Number(args[movableKeys.at]) > 0 ? args[movableKeys.at + 1] : undefined;
}
